// Reads flags, feature gates and configuration types of one Kubernetes release from its source code, and prints them
// as JSON. Nothing is compiled but this file, so a new release takes seconds.
//
//	go run scripts/upstream/read.go v1.36.3 v3.6.16
package main

import (
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	kubernetes = "k8s.io/kubernetes"
	options    = "k8s.io/apiserver/pkg/server/options"
	admission  = kubernetes + "/plugin/pkg/admission"
	etcd       = "go.etcd.io/etcd/server/v3"
)

var staging = []string{
	"api", "apiextensions-apiserver", "apimachinery", "apiserver", "client-go", "cloud-provider", "component-base",
	"controller-manager", "kube-proxy", "kube-scheduler", "kubelet", "pod-security-admission",
}

// Flags of every Kubernetes component.
var common = []string{
	"k8s.io/component-base/logs", "k8s.io/component-base/logs/api/v1", "k8s.io/component-base/metrics",
	"k8s.io/component-base/featuregate", "k8s.io/component-base/compatibility",
	options + "/serving.go", options + "/serving_with_loopback.go",
}

// Flags of components that ask the API server who a client is.
var delegating = append([]string{
	options + "/authentication.go", options + "/authorization.go", "k8s.io/component-base/config/options",
}, common...)

// Where each component registers its flags: packages, single files, or the methods of one type (FILE#TYPE).
// FILE?TYPE counts only in releases whose component uses the type.
var flagSources = map[string][]string{
	"kube-apiserver": append([]string{
		kubernetes + "/cmd/kube-apiserver/app/options", kubernetes + "/pkg/controlplane/apiserver/options",
		kubernetes + "/pkg/kubeapiserver/options",
		options + "/admission.go", options + "/api_enablement.go", options + "/audit.go", options + "/egress_selector.go",
		options + "/etcd.go", options + "/feature.go", options + "/server_run_options.go", options + "/tracing.go",
		options + "/authentication.go#ClientCertAuthenticationOptions",
		options + "/authentication.go#RequestHeaderAuthenticationOptions",
		admission + "/defaulttolerationseconds",
	}, common...),
	"kube-controller-manager": append([]string{
		kubernetes + "/cmd/kube-controller-manager/app/options", "k8s.io/controller-manager/options",
		"k8s.io/controller-manager/pkg/leadermigration/options", "k8s.io/cloud-provider/options/cloudprovider.go",
		"k8s.io/cloud-provider/options/kubecloudshared.go", "k8s.io/cloud-provider/options/servicecontroller.go?ServiceControllerOptions",
	}, delegating...),
	"kube-scheduler": append([]string{kubernetes + "/cmd/kube-scheduler/app/options"}, delegating...),
	"etcd":           {etcd + "/embed", etcd + "/etcdmain/config.go"},
}

var gateSources = []string{
	kubernetes + "/pkg/features", "k8s.io/apiserver/pkg/features", "k8s.io/apiextensions-apiserver/pkg/features",
	"k8s.io/client-go/features", "k8s.io/component-base/metrics/features", "k8s.io/component-base/logs/api/v1",
	"k8s.io/component-base/zpages/features", "k8s.io/controller-manager/pkg/features",
}

// Types that cluster.yaml contains, with the names that quorate gives them. `*Args` are all types of that ending.
var roots = [][3]string{
	{"KubeletConfiguration", "k8s.io/kubelet/config/v1beta1", "KubeletConfiguration"},
	{"KubeProxyConfiguration", "k8s.io/kube-proxy/config/v1alpha1", "KubeProxyConfiguration"},
	{"KubeSchedulerConfiguration", "k8s.io/kube-scheduler/config/v1", "KubeSchedulerConfiguration"},
	{"", "k8s.io/kube-scheduler/config/v1", "*Args"},
	{"Policy", "k8s.io/apiserver/pkg/apis/audit/v1", "Policy"},
	{"AuthenticationConfiguration", "k8s.io/apiserver/pkg/apis/apiserver/v1", "AuthenticationConfiguration"},
	{"AdmissionConfiguration", "k8s.io/apiserver/pkg/apis/apiserver/v1", "AdmissionConfiguration"},
	{"EventRateLimit", admission + "/eventratelimit/apis/eventratelimit/v1alpha1", "Configuration"},
	{"PodTolerationRestriction", admission + "/podtolerationrestriction/apis/podtolerationrestriction/v1alpha1", "Configuration"},
	{"ResourceQuota", "k8s.io/apiserver/pkg/admission/plugin/resourcequota/apis/resourcequota/v1", "Configuration"},
	{"PodSecurity", "k8s.io/pod-security-admission/admission/api/v1", "PodSecurityConfiguration"},
	{"WebhookAdmission", "k8s.io/apiserver/pkg/admission/plugin/webhook/config/apis/webhookadmission/v1", "WebhookAdmission"},
}

// Types with a JSON form of their own.
var special = map[string]string{
	"metav1.Duration": "duration", "meta/v1.Duration": "duration", "resource.Quantity": "quantity", "meta/v1.Time": "text",
	"runtime.RawExtension": "any", "runtime.Unknown": "any", "meta/v1.ObjectMeta": "any", "intstr.IntOrString": "any", "v1.TimeOrMetaDuration": "interval",
	"resource.QuantityValue": "quantity",
}

type gate struct {
	Default bool `json:"default"`
	Locked  bool `json:"locked"`
}

type release struct {
	Flags     map[string]map[string]string `json:"flags"`
	Gates     map[string]gate              `json:"gates"`
	EtcdGates map[string]gate              `json:"etcdGates"`
	Plugins   []string                     `json:"plugins"`
	Types     map[string]map[string]string `json:"types"`
	Enums     map[string][]string          `json:"enums"`
}

var (
	minor    int
	modules  = map[string]string{}
	parsed   = map[string][]*ast.File{}
	typeName = map[string]string{}
	result   = release{map[string]map[string]string{}, map[string]gate{}, map[string]gate{}, nil, map[string]map[string]string{}, map[string][]string{}}
)

func main() {
	version, etcdVersion := os.Args[1], os.Args[2]
	minor, _ = strconv.Atoi(strings.Split(version, ".")[1])
	download(version, etcdVersion)
	for component, sources := range flagSources {
		result.Flags[component] = map[string]string{}
		for _, source := range sources {
			source, used, _ := strings.Cut(source, "?")
			if used != "" && !uses(filesOf(sources[0]), used) {
				continue
			}
			source, receiver, _ := strings.Cut(source, "#")
			for _, file := range filesOf(source) {
				for _, declaration := range file.Decls {
					if receiver == "" || receiverOf(declaration) == receiver {
						readFlags(declaration, source, result.Flags[component])
					}
				}
			}
		}
		delete(result.Flags[component], "version")
	}
	// Its name is a constant that another module uses.
	result.Flags["etcd"]["feature-gates"] = "any"
	for _, source := range gateSources {
		readGates(source, result.Gates)
	}
	result.Gates["AllAlpha"], result.Gates["AllBeta"] = gate{}, gate{}
	readGates(etcd+"/features", result.EtcdGates)
	readPlugins()
	for _, root := range roots {
		readRoot(root)
	}
	delete(result.Types, "TypeMeta")
	text, _ := json.Marshal(result)
	fmt.Println(string(text))
}

func check(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

func download(version, etcdVersion string) {
	argv := []string{"mod", "download", "-json", kubernetes + "@" + version, etcd + "@" + etcdVersion}
	for _, name := range staging {
		argv = append(argv, "k8s.io/"+name+"@"+strings.Replace(version, "v1.", "v0.", 1))
	}
	command := exec.Command("go", argv...)
	command.Stderr = os.Stderr
	output, err := command.Output()
	check(err)
	decoder := json.NewDecoder(strings.NewReader(string(output)))
	for decoder.More() {
		var module struct{ Path, Dir string }
		check(decoder.Decode(&module))
		modules[module.Path] = module.Dir
	}
}

// Files of a package, or one file. A package that this release lacks has none.
func filesOf(source string) []*ast.File {
	if files, ok := parsed[source]; ok {
		return files
	}
	pattern := source + "/*.go"
	if strings.HasSuffix(source, ".go") {
		pattern = source
	}
	var files []*ast.File
	for path, dir := range modules {
		rest, ok := strings.CutPrefix(pattern, path+"/")
		if !ok {
			continue
		}
		names, _ := filepath.Glob(filepath.Join(dir, rest))
		for _, name := range names {
			if strings.HasSuffix(name, "_test.go") || strings.HasSuffix(name, "_windows.go") {
				continue
			}
			file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
			check(err)
			files = append(files, file)
		}
	}
	parsed[source] = files
	return files
}

var flagMethod = regexp.MustCompile(`^(Bool|String|StringSlice|StringArray|StringToString|Int|Int32|Int64|Uint|Uint32|Uint64|Float32|Float64|Duration|IP|IPNet|Int32Slice)?(Var)?P?$`)

var kinds = map[string]string{
	"Bool": "bool", "String": "text", "StringSlice": "list", "StringArray": "list", "StringToString": "list",
	"Int": "int", "Int32": "int", "Int64": "int", "Uint": "int", "Uint32": "int", "Uint64": "int", "Int32Slice": "list",
	"Float32": "float", "Float64": "float", "Duration": "duration", "IP": "text", "IPNet": "text", "": "any",
}

var flagName = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)

// Calls such as fs.DurationVar(&o.TTL, "event-ttl", o.TTL, "…").
func readFlags(declaration ast.Decl, source string, flags map[string]string) {
	ast.Inspect(declaration, func(node ast.Node) bool {
		call, ok := node.(*ast.CallExpr)
		if !ok || len(call.Args) < 3 {
			return true
		}
		method, ok := call.Fun.(*ast.SelectorExpr)
		if !ok {
			return true
		}
		match := flagMethod.FindStringSubmatch(method.Sel.Name)
		if match == nil || match[1]+match[2] == "" {
			return true
		}
		position := 0
		if match[2] == "Var" {
			position = 1
		}
		for _, name := range textsOf(call.Args[position], source) {
			name = strings.ReplaceAll(name, "_", "-")
			if flagName.MatchString(name) {
				flags[name] = kinds[match[1]]
			}
		}
		return true
	})
}

func uses(files []*ast.File, name string) bool {
	found := false
	for _, file := range files {
		ast.Inspect(file, func(node ast.Node) bool {
			selector, isSelector := node.(*ast.SelectorExpr)
			found = found || isSelector && selector.Sel.Name == name
			return !found
		})
	}
	return found
}

func receiverOf(declaration ast.Decl) string {
	function, ok := declaration.(*ast.FuncDecl)
	if !ok || function.Recv == nil {
		return ""
	}
	receiver := function.Recv.List[0].Type
	if pointer, ok := receiver.(*ast.StarExpr); ok {
		receiver = pointer.X
	}
	return typeText(receiver)
}

// The values of a constant expression. Both audit backends share the code of their flags.
func textsOf(expression ast.Expr, source string) []string {
	switch value := expression.(type) {
	case *ast.BasicLit:
		text, err := strconv.Unquote(value.Value)
		if err != nil {
			return nil
		}
		return []string{text}
	case *ast.Ident:
		return constant(source, value.Name)
	case *ast.CallExpr:
		if len(value.Args) == 2 {
			for _, text := range textsOf(value.Args[0], source) {
				return []string{strings.Replace(text, "%s", "log", 1), strings.Replace(text, "%s", "webhook", 1)}
			}
		}
	}
	return nil
}

func constant(source, name string) []string {
	for _, file := range filesOf(source) {
		for _, declaration := range file.Decls {
			group, ok := declaration.(*ast.GenDecl)
			if !ok {
				continue
			}
			for _, spec := range group.Specs {
				values, ok := spec.(*ast.ValueSpec)
				if !ok {
					continue
				}
				for index, ident := range values.Names {
					if ident.Name == name && index < len(values.Values) {
						return textsOf(values.Values[index], source)
					}
				}
			}
		}
	}
	return nil
}

// Entries such as `AnyVolumeDataSource: {{Version: version.MustParse("1.33"), Default: true, LockToDefault: true}}`.
func readGates(source string, gates map[string]gate) {
	for _, file := range filesOf(source) {
		imports := importsOf(file)
		ast.Inspect(file, func(node ast.Node) bool {
			literal, ok := node.(*ast.CompositeLit)
			if !ok {
				return true
			}
			table, ok := literal.Type.(*ast.MapType)
			if !ok || !strings.HasSuffix(typeText(table.Key), "Feature") || !strings.Contains(typeText(table.Value), "Spec") {
				return true
			}
			for _, element := range literal.Elts {
				entry := element.(*ast.KeyValueExpr)
				home, key := source, entry.Key
				if selector, ok := key.(*ast.SelectorExpr); ok {
					home, key = imports[typeText(selector.X)], selector.Sel
				}
				specs, ok := entry.Value.(*ast.CompositeLit)
				for _, name := range constant(home, typeText(key)) {
					if ok {
						readGate(name, specs, gates)
					}
				}
			}
			return false
		})
	}
}

var versionText = regexp.MustCompile(`^"?1[.,]\s*(\d+)"?$`)

func readGate(name string, specs *ast.CompositeLit, gates map[string]gate) {
	effective, since := gate{}, -1
	entries := []ast.Expr{specs}
	if len(specs.Elts) > 0 {
		if _, ok := specs.Elts[0].(*ast.CompositeLit); ok {
			entries = specs.Elts
		}
	}
	for _, entry := range entries {
		next, from := gate{}, 0
		for _, element := range entry.(*ast.CompositeLit).Elts {
			field, ok := element.(*ast.KeyValueExpr)
			if !ok {
				continue
			}
			switch field.Key.(*ast.Ident).Name {
			case "Default":
				next.Default = typeText(field.Value) == "true"
			case "LockToDefault":
				next.Locked = typeText(field.Value) == "true"
			case "Version":
				arguments := field.Value.(*ast.CallExpr).Args
				last, _ := arguments[len(arguments)-1].(*ast.BasicLit)
				from, _ = strconv.Atoi(versionText.ReplaceAllString(last.Value, "$1"))
			}
		}
		if from <= minor && from >= since {
			effective, since = next, from
		}
	}
	if since >= 0 {
		gates[name] = effective
	}
}

// The names in AllOrderedPlugins, which its packages declare.
func readPlugins() {
	source := kubernetes + "/pkg/kubeapiserver/options/plugins.go"
	for _, file := range filesOf(source) {
		imports := importsOf(file)
		ast.Inspect(file, func(node ast.Node) bool {
			values, ok := node.(*ast.ValueSpec)
			if !ok || values.Names[0].Name != "AllOrderedPlugins" {
				return true
			}
			for _, element := range values.Values[0].(*ast.CompositeLit).Elts {
				if name, ok := element.(*ast.SelectorExpr); ok {
					result.Plugins = append(result.Plugins, constant(imports[typeText(name.X)], name.Sel.Name)...)
				}
			}
			return false
		})
	}
	slices.Sort(result.Plugins)
}

func importsOf(file *ast.File) map[string]string {
	imports := map[string]string{}
	for _, spec := range file.Imports {
		path, _ := strconv.Unquote(spec.Path.Value)
		name := filepath.Base(path)
		if spec.Name != nil {
			name = spec.Name.Name
		}
		imports[name] = path
	}
	return imports
}

func readRoot(root [3]string) {
	suffix, isPattern := strings.CutPrefix(root[2], "*")
	if !isPattern {
		typeName[root[1]+"."+root[2]] = root[0]
		kindOf(&ast.Ident{Name: root[2]}, nil, root[1])
		return
	}
	for _, file := range filesOf(root[1]) {
		for _, declaration := range file.Decls {
			if group, ok := declaration.(*ast.GenDecl); ok && group.Tok == token.TYPE {
				name := group.Specs[0].(*ast.TypeSpec).Name
				if strings.HasSuffix(name.Name, suffix) {
					kindOf(name, nil, root[1])
				}
			}
		}
	}
}

// What JSON contains for a type: a basic kind, `list KIND`, `map KIND`, or the name of an entry in types or enums.
func kindOf(expression ast.Expr, imports map[string]string, source string) string {
	switch value := expression.(type) {
	case *ast.StarExpr:
		return kindOf(value.X, imports, source)
	case *ast.ArrayType:
		if typeText(value.Elt) == "byte" {
			return "text"
		}
		return "list " + kindOf(value.Elt, imports, source)
	case *ast.MapType:
		return "map " + kindOf(value.Value, imports, source)
	case *ast.SelectorExpr:
		return named(value.Sel.Name, imports[typeText(value.X)])
	case *ast.Ident:
		switch value.Name {
		case "string":
			return "text"
		case "bool":
			return "bool"
		case "int", "int32", "int64", "uint", "uint32", "uint64":
			return "int"
		case "float32", "float64":
			return "float"
		}
		return named(value.Name, source)
	}
	return "any"
}

func named(name, source string) string {
	short := filepath.Base(source) + "." + name
	for suffix, kind := range special {
		if suffix == short || strings.HasSuffix(source+"."+name, "/"+suffix) {
			return kind
		}
	}
	if kind, ok := typeName[source+"."+name]; ok && (result.Types[kind] != nil || result.Enums[kind] != nil) {
		return kind
	}
	for _, file := range filesOf(source) {
		for _, declaration := range file.Decls {
			group, ok := declaration.(*ast.GenDecl)
			if !ok || group.Tok != token.TYPE {
				continue
			}
			for _, spec := range group.Specs {
				if spec := spec.(*ast.TypeSpec); spec.Name.Name == name {
					return declared(spec, file, source)
				}
			}
		}
	}
	return "any"
}

func declared(spec *ast.TypeSpec, file *ast.File, source string) string {
	full, name := source+"."+spec.Name.Name, spec.Name.Name
	if own, ok := typeName[full]; ok {
		name = own
	}
	typeName[full] = name
	fields, ok := spec.Type.(*ast.StructType)
	if !ok {
		if values := constantsOf(spec.Name.Name, source); len(values) > 0 {
			result.Enums[name] = values
			return name
		}
		return kindOf(spec.Type, importsOf(file), source)
	}
	if result.Types[name] != nil {
		check(fmt.Errorf("two types are called %s, one of them %s: name it in roots", name, full))
	}
	result.Types[name] = map[string]string{}
	addFields(result.Types[name], fields, importsOf(file), source)
	return name
}

func addFields(into map[string]string, fields *ast.StructType, imports map[string]string, source string) {
	for _, field := range fields.Fields.List {
		tag := ""
		if field.Tag != nil {
			text, _ := strconv.Unquote(field.Tag.Value)
			tag = reflect.StructTag(text).Get("json")
		}
		name, _, _ := strings.Cut(tag, ",")
		if name == "-" || (name == "" && len(field.Names) > 0) {
			continue
		}
		kind := kindOf(field.Type, imports, source)
		if name != "" {
			into[name] = kind
			continue
		}
		for inner, kind := range result.Types[kind] {
			into[inner] = kind
		}
	}
}

func constantsOf(name, source string) []string {
	var values []string
	for _, file := range filesOf(source) {
		for _, declaration := range file.Decls {
			group, ok := declaration.(*ast.GenDecl)
			if !ok || group.Tok != token.CONST {
				continue
			}
			for _, spec := range group.Specs {
				spec := spec.(*ast.ValueSpec)
				if typeText(spec.Type) == name && len(spec.Values) > 0 {
					values = append(values, textsOf(spec.Values[0], source)...)
				}
			}
		}
	}
	slices.Sort(values)
	return slices.Compact(values)
}

func typeText(expression ast.Expr) string {
	switch value := expression.(type) {
	case *ast.Ident:
		return value.Name
	case *ast.SelectorExpr:
		return typeText(value.X) + "." + value.Sel.Name
	}
	return ""
}
