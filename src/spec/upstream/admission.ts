// Configuration of admission plugins (kubernetes.io, "Admission Control in Kubernetes").

interface PluginConfiguration {
  readonly apiVersion: string;
  readonly kind: string;
  /** The name of the plugin's configuration type in the table. */
  readonly type: string;
}

const WEBHOOKS: PluginConfiguration = {
  apiVersion: 'apiserver.config.k8s.io/v1',
  kind: 'WebhookAdmissionConfiguration',
  type: 'WebhookAdmission',
};

/** Plugins with a versioned configuration type. PodNodeSelector and ImagePolicyWebhook have none. */
export const PLUGIN_CONFIGURATIONS: Readonly<Record<string, PluginConfiguration | undefined>> = {
  EventRateLimit: {
    apiVersion: 'eventratelimit.admission.k8s.io/v1alpha1',
    kind: 'Configuration',
    type: 'EventRateLimit',
  },
  MutatingAdmissionWebhook: WEBHOOKS,
  PodSecurity: {
    apiVersion: 'pod-security.admission.config.k8s.io/v1',
    kind: 'PodSecurityConfiguration',
    type: 'PodSecurity',
  },
  PodTolerationRestriction: {
    apiVersion: 'podtolerationrestriction.admission.k8s.io/v1alpha1',
    kind: 'Configuration',
    type: 'PodTolerationRestriction',
  },
  ResourceQuota: {
    apiVersion: 'apiserver.config.k8s.io/v1',
    kind: 'ResourceQuotaConfiguration',
    type: 'ResourceQuota',
  },
  ValidatingAdmissionWebhook: WEBHOOKS,
};
