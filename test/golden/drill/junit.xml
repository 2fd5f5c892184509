<?xml version="1.0" encoding="UTF-8"?>
<testsuites name="drills of demo" tests="9" failures="2" errors="2" skipped="1" time="3060.000">
  <testsuite name="demo default" timestamp="2026-10-05T12:00:00.000Z" tests="5" failures="1" errors="1" skipped="1" time="1530.000">
    <properties>
      <property name="cluster" value="demo"/>
      <property name="profile" value="default"/>
      <property name="kubernetesVersion" value="v1.36.3"/>
      <property name="environment" value="2 cores, 23 GiB, Linux 6.18.5, machines: 3 control planes, 2 workers (local)"/>
      <property name="seed" value="42"/>
      <property name="repetitions" value="10"/>
      <property name="runs" value="2026-10-05T12-00-00-default 2026-10-05T13-10-00-fast"/>
    </properties>
    <testcase classname="demo.default.api-server" name="api-server-kill" time="450.000">
      <properties>
        <property name="title" value="One API server is killed"/>
        <property name="proves" value="one API server fails"/>
        <property name="back.api-write-new.healing.unit" value="ms"/>
        <property name="back.api-write-new.healing.n" value="10"/>
        <property name="back.api-write-new.healing.missing" value="0"/>
        <property name="back.api-write-new.healing.p50" value="1339.925"/>
        <property name="back.api-write-new.healing.p95" value="1636.162"/>
        <property name="back.api-write-new.healing.max" value="1636.162"/>
        <property name="back.api-write-new.healing.atMost" value="3000"/>
        <property name="outage.api-write-reused.unit" value="ms"/>
        <property name="outage.api-write-reused.n" value="10"/>
        <property name="outage.api-write-reused.missing" value="0"/>
        <property name="outage.api-write-reused.p50" value="1540.914"/>
        <property name="outage.api-write-reused.p95" value="1881.587"/>
        <property name="outage.api-write-reused.max" value="1881.587"/>
        <property name="outage.api-write-reused.atMost" value="3000"/>
        <property name="acknowledged.api-write-new.unit" value="count"/>
        <property name="acknowledged.api-write-new.n" value="10"/>
        <property name="acknowledged.api-write-new.missing" value="0"/>
        <property name="acknowledged.api-write-new.p50" value="0"/>
        <property name="acknowledged.api-write-new.p95" value="0"/>
        <property name="acknowledged.api-write-new.max" value="0"/>
        <property name="acknowledged.api-write-new.atMost" value="0"/>
      </properties>
      <system-out>pass lost-writes: 1,421 acknowledged writes, all there
pass registers: 12 registers, all linearizable
pass watch: 840 events, none missing, none out of order
pass leases: 2 leases, 6 handovers; none was taken before its time
pass new connections through the VIP are served again: expected &lt;= 3 s, measured p50 1.34 s, p95 1.64 s, max 1.64 s (n 10, missing 0)
pass kept connections are served again: expected &lt;= 3 s, measured p50 1.54 s, p95 1.88 s, max 1.88 s (n 10, missing 0)
pass no write is acknowledged without a quorum: expected &lt;= 0, measured p50 0, p95 0, max 0 (n 10, missing 0)</system-out>
    </testcase>
    <testcase classname="demo.default.etcd" name="etcd-leader-kill" time="450.000">
      <properties>
        <property name="title" value="The leader of etcd is killed"/>
        <property name="proves" value="etcd leader fails"/>
        <property name="back.api-write-new.healing.unit" value="ms"/>
        <property name="back.api-write-new.healing.n" value="10"/>
        <property name="back.api-write-new.healing.missing" value="0"/>
        <property name="back.api-write-new.healing.p50" value="1351.745"/>
        <property name="back.api-write-new.healing.p95" value="1714.074"/>
        <property name="back.api-write-new.healing.max" value="1714.074"/>
        <property name="back.api-write-new.healing.atMost" value="3000"/>
        <property name="outage.api-write-reused.unit" value="ms"/>
        <property name="outage.api-write-reused.n" value="10"/>
        <property name="outage.api-write-reused.missing" value="0"/>
        <property name="outage.api-write-reused.p50" value="1554.507"/>
        <property name="outage.api-write-reused.p95" value="1971.185"/>
        <property name="outage.api-write-reused.max" value="1971.185"/>
        <property name="outage.api-write-reused.atMost" value="3000"/>
        <property name="acknowledged.api-write-new.unit" value="count"/>
        <property name="acknowledged.api-write-new.n" value="10"/>
        <property name="acknowledged.api-write-new.missing" value="0"/>
        <property name="acknowledged.api-write-new.p50" value="0"/>
        <property name="acknowledged.api-write-new.p95" value="0"/>
        <property name="acknowledged.api-write-new.max" value="0"/>
        <property name="acknowledged.api-write-new.atMost" value="0"/>
      </properties>
      <failure message="lost-writes: 1,418 acknowledged writes, 2 of them are not there" type="fail">lost-writes: 1,418 acknowledged writes, 2 of them are not there
  at 10.91 s: drill-set: element 733 was acknowledged at 10.91 s and is not there at the end
  10.812 s  #4  add drill-set 731      ok    6 ms  revision 48211
  10.861 s  #4  add drill-set 732      ok    5 ms  revision 48213
  10.912 s  #4  add drill-set 733      ok    7 ms  revision 48215   &lt;- not there at the end
  10.960 s  #4  add drill-set 734      fail  1 ms  connect ECONNREFUSED 10.88.0.11:2379
  11.004 s  etcd-leader cp1: nobody
  12.530 s  etcd-leader cp2: cp2</failure>
      <system-out>fail lost-writes: 1,418 acknowledged writes, 2 of them are not there
pass registers: 12 registers, all linearizable
pass watch: 840 events, none missing, none out of order
pass leases: 2 leases, 6 handovers; none was taken before its time
pass new connections through the VIP are served again: expected &lt;= 3 s, measured p50 1.35 s, p95 1.71 s, max 1.71 s (n 10, missing 0)
pass kept connections are served again: expected &lt;= 3 s, measured p50 1.55 s, p95 1.97 s, max 1.97 s (n 10, missing 0)
pass no write is acknowledged without a quorum: expected &lt;= 0, measured p50 0, p95 0, max 0 (n 10, missing 0)</system-out>
    </testcase>
    <testcase classname="demo.default.machine" name="vip-holder-power-off" time="450.000">
      <properties>
        <property name="title" value="The holder of the virtual IP loses power"/>
        <property name="proves" value="a control plane fails; vIP failover"/>
        <property name="back.api-write-new.healing.unit" value="ms"/>
        <property name="back.api-write-new.healing.n" value="10"/>
        <property name="back.api-write-new.healing.missing" value="0"/>
        <property name="back.api-write-new.healing.p50" value="3086.051"/>
        <property name="back.api-write-new.healing.p95" value="3987.537"/>
        <property name="back.api-write-new.healing.max" value="3987.537"/>
        <property name="back.api-write-new.healing.atMost" value="5000"/>
        <property name="outage.api-write-reused.unit" value="ms"/>
        <property name="outage.api-write-reused.n" value="10"/>
        <property name="outage.api-write-reused.missing" value="0"/>
        <property name="outage.api-write-reused.p50" value="3548.959"/>
        <property name="outage.api-write-reused.p95" value="4585.667"/>
        <property name="outage.api-write-reused.max" value="4585.667"/>
        <property name="outage.api-write-reused.atMost" value="5000"/>
        <property name="acknowledged.api-write-new.unit" value="count"/>
        <property name="acknowledged.api-write-new.n" value="10"/>
        <property name="acknowledged.api-write-new.missing" value="0"/>
        <property name="acknowledged.api-write-new.p50" value="0"/>
        <property name="acknowledged.api-write-new.p95" value="0"/>
        <property name="acknowledged.api-write-new.max" value="0"/>
        <property name="acknowledged.api-write-new.atMost" value="0"/>
      </properties>
      <system-out>pass lost-writes: 1,421 acknowledged writes, all there
pass registers: 12 registers, all linearizable
pass watch: 840 events, none missing, none out of order
pass leases: 2 leases, 6 handovers; none was taken before its time
pass new connections through the VIP are served again: expected &lt;= 5 s, measured p50 3.09 s, p95 3.99 s, max 3.99 s (n 10, missing 0)
pass kept connections are served again: expected &lt;= 5 s, measured p50 3.55 s, p95 4.59 s, max 4.59 s (n 10, missing 0)
pass no write is acknowledged without a quorum: expected &lt;= 0, measured p50 0, p95 0, max 0 (n 10, missing 0)</system-out>
    </testcase>
    <testcase classname="demo.default.network" name="partition-minority" time="180.000">
      <properties>
        <property name="title" value="One control plane is cut off from the others"/>
        <property name="proves" value="network partition"/>
        <property name="back.api-write-new.healing.unit" value="ms"/>
        <property name="back.api-write-new.healing.n" value="3"/>
        <property name="back.api-write-new.healing.missing" value="1"/>
        <property name="back.api-write-new.healing.p50" value="728.127"/>
        <property name="back.api-write-new.healing.p95" value="967.053"/>
        <property name="back.api-write-new.healing.max" value="967.053"/>
        <property name="back.api-write-new.healing.atMost" value="5000"/>
        <property name="outage.api-write-reused.unit" value="ms"/>
        <property name="outage.api-write-reused.n" value="4"/>
        <property name="outage.api-write-reused.missing" value="0"/>
        <property name="outage.api-write-reused.p50" value="837.346"/>
        <property name="outage.api-write-reused.p95" value="1211.823"/>
        <property name="outage.api-write-reused.max" value="1211.823"/>
        <property name="outage.api-write-reused.atMost" value="5000"/>
        <property name="acknowledged.api-write-new.unit" value="count"/>
        <property name="acknowledged.api-write-new.n" value="4"/>
        <property name="acknowledged.api-write-new.missing" value="0"/>
        <property name="acknowledged.api-write-new.p50" value="0"/>
        <property name="acknowledged.api-write-new.p95" value="0"/>
        <property name="acknowledged.api-write-new.max" value="0"/>
        <property name="acknowledged.api-write-new.atMost" value="0"/>
      </properties>
      <error message="new connections through the VIP are served again: expected &lt;= 5 s, measured p50 728 ms, p95 967 ms, max 967 ms (n 3, missing 1)" type="unknown">new connections through the VIP are served again: expected &lt;= 5 s, measured p50 728 ms, p95 967 ms, max 967 ms (n 3, missing 1)
repetition 2: timers of the prober were 840 ms late: its time stamps cannot be trusted</error>
      <system-out>pass lost-writes: 1,421 acknowledged writes, all there
pass registers: 12 registers, all linearizable
pass watch: 840 events, none missing, none out of order
pass leases: 2 leases, 6 handovers; none was taken before its time
unknown new connections through the VIP are served again: expected &lt;= 5 s, measured p50 728 ms, p95 967 ms, max 967 ms (n 3, missing 1)
pass kept connections are served again: expected &lt;= 5 s, measured p50 837 ms, p95 1.21 s, max 1.21 s (n 4, missing 0)
pass no write is acknowledged without a quorum: expected &lt;= 0, measured p50 0, p95 0, max 0 (n 4, missing 0)</system-out>
    </testcase>
    <testcase classname="demo.default.machine" name="zone-power-off" time="0.000">
      <properties>
        <property name="title" value="A zone loses power"/>
        <property name="proves" value="loss of a zone"/>
      </properties>
      <skipped message="not applicable: it needs 3 zones; the machines of this cluster name none"/>
    </testcase>
  </testsuite>
  <testsuite name="demo fast" timestamp="2026-10-05T12:00:00.000Z" tests="4" failures="1" errors="1" skipped="0" time="1530.000">
    <properties>
      <property name="cluster" value="demo"/>
      <property name="profile" value="fast"/>
      <property name="kubernetesVersion" value="v1.36.3"/>
      <property name="environment" value="2 cores, 23 GiB, Linux 6.18.5, machines: 3 control planes, 2 workers (local)"/>
      <property name="seed" value="42"/>
      <property name="repetitions" value="10"/>
      <property name="runs" value="2026-10-05T12-00-00-default 2026-10-05T13-10-00-fast"/>
    </properties>
    <testcase classname="demo.fast.api-server" name="api-server-kill" time="450.000">
      <properties>
        <property name="title" value="One API server is killed"/>
        <property name="proves" value="one API server fails"/>
        <property name="back.api-write-new.healing.unit" value="ms"/>
        <property name="back.api-write-new.healing.n" value="10"/>
        <property name="back.api-write-new.healing.missing" value="0"/>
        <property name="back.api-write-new.healing.p50" value="525.23"/>
        <property name="back.api-write-new.healing.p95" value="742.993"/>
        <property name="back.api-write-new.healing.max" value="742.993"/>
        <property name="back.api-write-new.healing.atMost" value="1500"/>
        <property name="outage.api-write-reused.unit" value="ms"/>
        <property name="outage.api-write-reused.n" value="10"/>
        <property name="outage.api-write-reused.missing" value="0"/>
        <property name="outage.api-write-reused.p50" value="604.015"/>
        <property name="outage.api-write-reused.p95" value="854.442"/>
        <property name="outage.api-write-reused.max" value="854.442"/>
        <property name="outage.api-write-reused.atMost" value="1500"/>
        <property name="acknowledged.api-write-new.unit" value="count"/>
        <property name="acknowledged.api-write-new.n" value="10"/>
        <property name="acknowledged.api-write-new.missing" value="0"/>
        <property name="acknowledged.api-write-new.p50" value="0"/>
        <property name="acknowledged.api-write-new.p95" value="0"/>
        <property name="acknowledged.api-write-new.max" value="0"/>
        <property name="acknowledged.api-write-new.atMost" value="0"/>
      </properties>
      <system-out>pass lost-writes: 1,421 acknowledged writes, all there
pass registers: 12 registers, all linearizable
pass watch: 840 events, none missing, none out of order
pass leases: 2 leases, 6 handovers; none was taken before its time
pass new connections through the VIP are served again: expected &lt;= 1.5 s, measured p50 525 ms, p95 743 ms, max 743 ms (n 10, missing 0)
pass kept connections are served again: expected &lt;= 1.5 s, measured p50 604 ms, p95 854 ms, max 854 ms (n 10, missing 0)
pass no write is acknowledged without a quorum: expected &lt;= 0, measured p50 0, p95 0, max 0 (n 10, missing 0)</system-out>
    </testcase>
    <testcase classname="demo.fast.etcd" name="etcd-leader-kill" time="450.000">
      <properties>
        <property name="title" value="The leader of etcd is killed"/>
        <property name="proves" value="etcd leader fails"/>
        <property name="back.api-write-new.healing.unit" value="ms"/>
        <property name="back.api-write-new.healing.n" value="10"/>
        <property name="back.api-write-new.healing.missing" value="0"/>
        <property name="back.api-write-new.healing.p50" value="613.398"/>
        <property name="back.api-write-new.healing.p95" value="722.85"/>
        <property name="back.api-write-new.healing.max" value="722.85"/>
        <property name="back.api-write-new.healing.atMost" value="1500"/>
        <property name="outage.api-write-reused.unit" value="ms"/>
        <property name="outage.api-write-reused.n" value="10"/>
        <property name="outage.api-write-reused.missing" value="0"/>
        <property name="outage.api-write-reused.p50" value="705.407"/>
        <property name="outage.api-write-reused.p95" value="831.278"/>
        <property name="outage.api-write-reused.max" value="831.278"/>
        <property name="outage.api-write-reused.atMost" value="1500"/>
        <property name="acknowledged.api-write-new.unit" value="count"/>
        <property name="acknowledged.api-write-new.n" value="10"/>
        <property name="acknowledged.api-write-new.missing" value="0"/>
        <property name="acknowledged.api-write-new.p50" value="0"/>
        <property name="acknowledged.api-write-new.p95" value="0"/>
        <property name="acknowledged.api-write-new.max" value="0"/>
        <property name="acknowledged.api-write-new.atMost" value="0"/>
      </properties>
      <system-out>pass lost-writes: 1,421 acknowledged writes, all there
pass registers: 12 registers, all linearizable
pass watch: 840 events, none missing, none out of order
pass leases: 2 leases, 6 handovers; none was taken before its time
pass new connections through the VIP are served again: expected &lt;= 1.5 s, measured p50 613 ms, p95 723 ms, max 723 ms (n 10, missing 0)
pass kept connections are served again: expected &lt;= 1.5 s, measured p50 705 ms, p95 831 ms, max 831 ms (n 10, missing 0)
pass no write is acknowledged without a quorum: expected &lt;= 0, measured p50 0, p95 0, max 0 (n 10, missing 0)</system-out>
    </testcase>
    <testcase classname="demo.fast.machine" name="vip-holder-power-off" time="450.000">
      <properties>
        <property name="title" value="The holder of the virtual IP loses power"/>
        <property name="proves" value="a control plane fails; vIP failover"/>
        <property name="back.api-write-new.healing.unit" value="ms"/>
        <property name="back.api-write-new.healing.n" value="10"/>
        <property name="back.api-write-new.healing.missing" value="0"/>
        <property name="back.api-write-new.healing.p50" value="1554.523"/>
        <property name="back.api-write-new.healing.p95" value="1809.121"/>
        <property name="back.api-write-new.healing.max" value="1809.121"/>
        <property name="back.api-write-new.healing.atMost" value="1500"/>
        <property name="outage.api-write-reused.unit" value="ms"/>
        <property name="outage.api-write-reused.n" value="10"/>
        <property name="outage.api-write-reused.missing" value="0"/>
        <property name="outage.api-write-reused.p50" value="1787.702"/>
        <property name="outage.api-write-reused.p95" value="2080.489"/>
        <property name="outage.api-write-reused.max" value="2080.489"/>
        <property name="outage.api-write-reused.atMost" value="1500"/>
        <property name="acknowledged.api-write-new.unit" value="count"/>
        <property name="acknowledged.api-write-new.n" value="10"/>
        <property name="acknowledged.api-write-new.missing" value="0"/>
        <property name="acknowledged.api-write-new.p50" value="0"/>
        <property name="acknowledged.api-write-new.p95" value="0"/>
        <property name="acknowledged.api-write-new.max" value="0"/>
        <property name="acknowledged.api-write-new.atMost" value="0"/>
      </properties>
      <failure message="new connections through the VIP are served again: expected &lt;= 1.5 s, measured p50 1.55 s, p95 1.81 s, max 1.81 s (n 10, missing 0)" type="fail">new connections through the VIP are served again: expected &lt;= 1.5 s, measured p50 1.55 s, p95 1.81 s, max 1.81 s (n 10, missing 0)
kept connections are served again: expected &lt;= 1.5 s, measured p50 1.79 s, p95 2.08 s, max 2.08 s (n 10, missing 0)</failure>
      <system-out>pass lost-writes: 1,421 acknowledged writes, all there
pass registers: 12 registers, all linearizable
pass watch: 840 events, none missing, none out of order
pass leases: 2 leases, 6 handovers; none was taken before its time
fail new connections through the VIP are served again: expected &lt;= 1.5 s, measured p50 1.55 s, p95 1.81 s, max 1.81 s (n 10, missing 0)
fail kept connections are served again: expected &lt;= 1.5 s, measured p50 1.79 s, p95 2.08 s, max 2.08 s (n 10, missing 0)
pass no write is acknowledged without a quorum: expected &lt;= 0, measured p50 0, p95 0, max 0 (n 10, missing 0)</system-out>
    </testcase>
    <testcase classname="demo.fast.network" name="partition-minority" time="180.000">
      <properties>
        <property name="title" value="One control plane is cut off from the others"/>
        <property name="proves" value="network partition"/>
        <property name="back.api-write-new.healing.unit" value="ms"/>
        <property name="back.api-write-new.healing.n" value="3"/>
        <property name="back.api-write-new.healing.missing" value="1"/>
        <property name="back.api-write-new.healing.p50" value="586.151"/>
        <property name="back.api-write-new.healing.p95" value="623.238"/>
        <property name="back.api-write-new.healing.max" value="623.238"/>
        <property name="back.api-write-new.healing.atMost" value="1500"/>
        <property name="outage.api-write-reused.unit" value="ms"/>
        <property name="outage.api-write-reused.n" value="4"/>
        <property name="outage.api-write-reused.missing" value="0"/>
        <property name="outage.api-write-reused.p50" value="674.073"/>
        <property name="outage.api-write-reused.p95" value="716.724"/>
        <property name="outage.api-write-reused.max" value="716.724"/>
        <property name="outage.api-write-reused.atMost" value="1500"/>
        <property name="acknowledged.api-write-new.unit" value="count"/>
        <property name="acknowledged.api-write-new.n" value="4"/>
        <property name="acknowledged.api-write-new.missing" value="0"/>
        <property name="acknowledged.api-write-new.p50" value="0"/>
        <property name="acknowledged.api-write-new.p95" value="0"/>
        <property name="acknowledged.api-write-new.max" value="0"/>
        <property name="acknowledged.api-write-new.atMost" value="0"/>
      </properties>
      <error message="new connections through the VIP are served again: expected &lt;= 1.5 s, measured p50 586 ms, p95 623 ms, max 623 ms (n 3, missing 1)" type="unknown">new connections through the VIP are served again: expected &lt;= 1.5 s, measured p50 586 ms, p95 623 ms, max 623 ms (n 3, missing 1)
repetition 2: timers of the prober were 840 ms late: its time stamps cannot be trusted</error>
      <system-out>pass lost-writes: 1,421 acknowledged writes, all there
pass registers: 12 registers, all linearizable
pass watch: 840 events, none missing, none out of order
pass leases: 2 leases, 6 handovers; none was taken before its time
unknown new connections through the VIP are served again: expected &lt;= 1.5 s, measured p50 586 ms, p95 623 ms, max 623 ms (n 3, missing 1)
pass kept connections are served again: expected &lt;= 1.5 s, measured p50 674 ms, p95 717 ms, max 717 ms (n 4, missing 0)
pass no write is acknowledged without a quorum: expected &lt;= 0, measured p50 0, p95 0, max 0 (n 4, missing 0)</system-out>
    </testcase>
  </testsuite>
</testsuites>
