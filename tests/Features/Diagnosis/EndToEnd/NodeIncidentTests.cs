using System.Net;
using Fabric.EndToEnd.Model;
using Fabric.Lab;
using Xunit.Abstractions;

namespace Fabric.EndToEnd.Incidents;

/// <summary>A node or the network around it breaks a connection that worked.</summary>
[Trait("Tier", "all")]
[Trait("Feature", "diagnosis")]
public sealed class NodeIncidentTests(IncidentLab lab, ITestOutputHelper output) : IncidentTestBase(lab, output)
{
    [SkippableFact]
    public Task A_firewall_of_the_node_drops_it() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        CallExternal(scene);
        await why.WorksAsync();
        scene.Filter(scene.Near.Namespace, "forward", "tcp dport 8080 drop");
        try
        {
            await why.FailsAsync("fails", "noAnswer", $"handed to the host of {scene.Near.Lab.Name}");
        }
        finally
        {
            scene.Filter(scene.Near.Namespace, "forward", null);
        }
    });

    [SkippableFact]
    public Task A_route_that_Cilium_has_left_takes_the_replies() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        CallExternal(scene);
        scene.HasBystander = false;
        await why.WorksAsync();
        var podCidr = (await scene.Near.StateAsync()).PodCidrs.Single(cidr => cidr.IsV6 == scene.IsV6);
        new LabCilium(scene.Near.Namespace).AddDevices();
        try
        {
            scene.Near.Namespace.Ip("route", "add", $"{podCidr}", "dev", "cilium_host");
            var culprit = $"Cilium's route {podCidr} dev cilium_host";
            await why.FailsAsync("fails", "routeConflict", culprit, "options.remove-cilium=on");
            var readiness = (await NodeAdmin.StatusAsync(scene.Near)).Readiness;
            Assert.False(readiness.Ready);
            Assert.Contains(readiness.Reasons, reason => reason.Contains($"{culprit}; uninstall Cilium", StringComparison.Ordinal));
        }
        finally
        {
            scene.Near.Namespace.Run("sh", "-ec", "ip link delete cilium_host; ip link delete cilium_vxlan");
            await scene.Near.WaitUntilReadyAsync();
        }
    }, isExclusive: true);

    [SkippableFact]
    public Task An_external_firewall_rejects_the_egress_IP() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        CallExternal(scene);
        await why.WorksAsync();
        scene.Lab.Server.Apply($$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: EgressAddress
            metadata: {name: {{scene.Ns}} }
            spec: {addresses: ['{{(scene.IsV6 ? "fd00:90::7e" : "10.90.0.94")}}'], podSelector: {matchLabels: {app: web} },
              namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: {{scene.Ns}} } } }
            """);
        scene.Filter(scene.Lab.Underlay.Namespace, "input",
            $"{(scene.IsV6 ? "ip6 saddr fd00:90::7e" : "ip saddr 10.90.0.94")} tcp dport 8080 reject with icmpx admin-prohibited");
        try
        {
            await why.FailsAsync("fails", "unreachable", $"of EgressAddress {scene.Ns}");
        }
        finally
        {
            scene.Filter(scene.Lab.Underlay.Namespace, "input", null);
        }
    });

    /// <remarks>Modelled on flannel-io/flannel#871.</remarks>
    [SkippableFact]
    public Task A_firewall_drops_the_tunnels_packets() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        await why.WorksAsync();
        FilterUnderlay(scene, "udp dport 4789 drop");
        try
        {
            await why.FailsAsync("fails", "brokenPath", "pods' packets don't pass between", "UDP port 4789");
        }
        finally
        {
            FilterUnderlay(scene, null);
        }
    }, isExclusive: true);

    [SkippableFact]
    public Task Two_nodes_are_cut_off_from_each_other() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        await why.WorksAsync();
        FilterUnderlay(scene, $"ip daddr {scene.Near.Lab.Address} drop");
        try
        {
            await why.FailsAsync("fails", "brokenPath", "no packets pass the underlay");
        }
        finally
        {
            FilterUnderlay(scene, null);
        }
    }, isExclusive: true);

    /// <remarks>Modelled on aws/amazon-vpc-cni-k8s#356.</remarks>
    [SkippableFact]
    [Trait("Datapath", "both")]
    public Task The_underlay_loses_large_packets() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        var connect = scene.TryAsync;
        scene.TryAsync = async () => await connect()
            && scene.Client.Namespace.Run("sh", "-c", $"ping -c 1 -W 2 -s 1350 {scene.AddressOf("db-0")} >/dev/null; echo $?").Trim() == "0";
        await why.WorksAsync();
        FilterUnderlay(scene, "udp length > 1280 drop");
        try
        {
            await why.FailsAsync("partly", "mtu", "large packets are lost", "but pods send up to");
        }
        finally
        {
            FilterUnderlay(scene, null);
        }
    }, isExclusive: true);

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task A_node_dies() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        await why.WorksAsync();
        scene.Lab.Underlay.SetConnected(scene.Far.Lab, connected: false);
        scene.Far.Agent!.Kill();
        try
        {
            await why.FailsAsync("fails", "nodeDown", $"node {scene.Far.Lab.Name} is unreachable or down", $"The evidence of {scene.Far.Lab.Name} is missing");
        }
        finally
        {
            scene.Lab.Underlay.SetConnected(scene.Far.Lab, connected: true);
            await scene.Far.StartAsync();
        }
    }, isExclusive: true);

    [SkippableFact]
    public Task Open_vSwitch_stops() => PlayAsync(Ipv6Behind.Fabric, async (scene, why) =>
    {
        // On the userspace datapath, Open vSwitch also carries the agent's own traffic, so only its node can tell at the time.
        await scene.DeletePodAsync("db-0");
        await scene.AddPodAsync("db-0", "db", scene.Near);
        (scene.Question, scene.HasBystander) = (["deploy/web", "sts/db"], false);
        scene.Call(scene.AddressOf("db-0"), Scene.TargetPort);
        await why.WorksAsync();
        scene.Near.Ovs.StopVswitchd();
        if (scene.Near.Options["datapath-type"] != "netdev")
            scene.Near.Namespace.Run("ovs-dpctl", "del-flows");
        try
        {
            await why.FailsAsync("fails", "switchDown", $"Open vSwitch is down on {scene.Near.Lab.Name}");
        }
        finally
        {
            scene.Near.Ovs.StartVswitchd();
            await scene.Near.WaitUntilReadyAsync();
        }
    }, isExclusive: true);

    /// <remarks>Modelled on kubernetes/kubernetes#71261.</remarks>
    [SkippableFact]
    [Trait("Datapath", "both")]
    public Task The_conntrack_table_is_full() => PlayAsync(Ipv6Behind.KubeProxy, async (scene, why) =>
    {
        var (type, zone) = (scene.Far.Options["datapath-type"], (await scene.Far.StateAsync()).Bridge.Configured!.ConntrackZone);
        await why.WorksAsync();
        scene.Far.Ovs.Appctl("dpctl/ct-set-limits", $"{type}@ovs-{type}", $"zone={zone},limit=1");
        try
        {
            // The kernel counts only open connections that began after the limit was set.
            using var filling = new EchoClient(scene.Client.Namespace, new IPEndPoint(scene.AddressOf("db-0"), Scene.TargetPort), isUdp: false);
            await filling.AskAsync(TimeSpan.FromSeconds(10));
            await why.FailsAsync("partly", "conntrackFull", $"the conntrack table of {scene.Far.Lab.Name} is full", "dpctl/ct-set-limits");
        }
        finally
        {
            scene.Far.Ovs.Appctl("dpctl/ct-del-limits", $"{type}@ovs-{type}", $"zone={zone}");
        }
    }, isExclusive: true);

    private static void CallExternal(Scene scene)
    {
        scene.Question = ["deploy/web", $"{IncidentLab.External(scene.IsV6)}"];
        scene.Call(IncidentLab.External(scene.IsV6), Scene.TargetPort);
    }

    /// <summary>Filters what the server's node sends into the underlay.</summary>
    private static void FilterUnderlay(Scene scene, string? rule) => scene.Lab.Underlay.Namespace.Run("nft", rule is null ? "delete table netdev incident" : $$"""
        add table netdev incident
        add chain netdev incident c { type filter hook ingress device "{{LabUnderlay.PortOf(scene.Far.Lab.Index)}}" priority 0; }
        add rule netdev incident c {{rule}}
        """);
}
