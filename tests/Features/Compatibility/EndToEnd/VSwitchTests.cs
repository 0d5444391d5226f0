using Fabric.Compatibility.Agent;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A cluster on its way from k-vswitch: one node has Fabric's agent, another one still has k-vswitch's flows.</summary>
public abstract class ChangingOverLab(params (string Name, string Value)[] options) : KubernetesLab(
    1, isStore: false, [("pod-cidr-source", "kubernetes"), ("k-vswitch-peers", "on"), .. options])
{
    protected override void StartStore(LabUnderlay underlay)
    {
        base.StartStore(underlay);
        Server.Apply("""
            apiVersion: apiextensions.k8s.io/v1
            kind: CustomResourceDefinition
            metadata: { name: vswitchconfigs.kvswitch.io }
            spec:
              group: kvswitch.io
              scope: Cluster
              names: { kind: VSwitchConfig, listKind: VSwitchConfigList, plural: vswitchconfigs, singular: vswitchconfig }
              versions:
                - { name: v1alpha1, served: true, storage: true, schema: { openAPIV3Schema: { type: object, x-kubernetes-preserve-unknown-fields: true } } }
            """);
    }
}

public sealed class VSwitchLab() : ChangingOverLab(("sflow", "127.0.0.1:6343"));

/// <summary>Only k-vswitch's own ConfigMap says which addresses and which overlay the cluster has.</summary>
public sealed class VSwitchConfigMapLab() : ChangingOverLab(("cluster-cidr", ""))
{
    protected override void StartStore(LabUnderlay underlay)
    {
        base.StartStore(underlay);
        Server.Apply("""
            apiVersion: v1
            kind: ConfigMap
            metadata: { name: k-vswitch, namespace: kube-system }
            data: { clusterCIDR: "10.244.0.0/15", serviceCIDR: "10.96.0.0/12", overlayType: "gre" }
            """);
    }
}

[Trait("Feature", "compatibility")]
[Trait("Tier", "all")]
public sealed class VSwitchConfigMapTests(VSwitchConfigMapLab lab) : IClassFixture<VSwitchConfigMapLab>
{
    [SkippableFact]
    public Task The_agent_takes_its_options_from_there_and_reaches_the_pods_over_gre() => lab.TestAsync(async () =>
    {
        using var old = new VSwitchNode(lab, "gre");
        using var pod = await lab.First.AddPodAsync();
        lab.Server.Apply($$$"""
            apiVersion: kvswitch.io/v1alpha1
            kind: VSwitchConfig
            metadata: { name: old }
            spec: { podCIDR: 10.244.200.0/24, clusterCIDR: 10.244.0.0/15, serviceCIDR: 10.96.0.0/12, overlayIP: {{{old.Address}}}, overlayType: gre }
            """);
        await LabWait.UntilAsync(() => Task.FromResult(pod.Pings(VSwitchNode.PodAddress)), "its pod answers", TimeSpan.FromSeconds(60));
        old.MustPing(pod.Address);
        Assert.Equal("10.244.0.0/15", (await lab.First.StateAsync()).Bridge.Configured!.ClusterCidrs.Single().ToString());

        // Without the API the agent starts with what it read last.
        lab.Way.SetDown(true);
        await lab.First.CrashAndRestartAsync();
        pod.MustPing(VSwitchNode.PodAddress);
        lab.Way.SetDown(false);

        lab.First.Options["overlay"] = "vxlan";
        lab.First.Agent!.Kill();
        var refused = lab.First.Launch();
        await LabWait.UntilAsync(() => Task.FromResult(refused.HasExited), "the agent ends", TimeSpan.FromSeconds(60));
        Assert.Contains("--overlay is 'vxlan', but overlayType in ConfigMap kube-system/k-vswitch is 'gre'", lab.First.Log, StringComparison.Ordinal);
        lab.First.Options.Remove("overlay");
        await lab.First.StartAsync();
    });
}

[Trait("Feature", "compatibility")]
[Trait("Tier", "release")]
public sealed class VSwitchTests(VSwitchLab lab) : IClassFixture<VSwitchLab>
{
    [SkippableFact]
    public Task Pods_of_both_systems_reach_each_other_while_the_node_has_a_VSwitchConfig() => lab.TestAsync(async () =>
    {
        using var old = new VSwitchNode(lab);
        using var pod = await lab.First.AddPodAsync();
        Assert.False(old.Pings(pod.Address), "a tunnel key that nobody has announced is not accepted");

        lab.Server.Apply($$$"""
            apiVersion: kvswitch.io/v1alpha1
            kind: VSwitchConfig
            metadata: { name: old }
            spec: { podCIDR: 10.244.200.0/24, clusterCIDR: 10.244.0.0/16, serviceCIDR: 10.96.0.0/12, overlayIP: {{{old.Address}}}, overlayType: vxlan }
            """);
        await LabWait.UntilAsync(() => Task.FromResult(pod.Pings(VSwitchNode.PodAddress)), "its pod answers", TimeSpan.FromSeconds(60));
        old.MustPing(pod.Address);

        await lab.First.CrashAndRestartAsync();
        pod.MustPing(VSwitchNode.PodAddress);
        await lab.Api.DeleteAsync(VSwitchConfigObject.Resource, null, "old", null, default);
        await LabWait.UntilAsync(() => Task.FromResult(!old.Pings(pod.Address)), "without the object it is a stranger again", TimeSpan.FromSeconds(60));
    });

    [SkippableFact]
    public Task A_pod_is_attached_by_the_configuration_that_k_vswitch_installs() => lab.TestAsync(async () =>
    {
        using var other = await lab.First.AddPodAsync();
        using var pod = lab.First.NewPod();
        var block = KubernetesLab.PodCidrOf(lab.First);
        var gateway = block.Replace("0/24", "1", StringComparison.Ordinal);
        // Only dataDir is added, so that the lease is not on this machine.
        var configuration = $$"""
            {
              "name": "k-vswitch-cni",
              "type": "k-vswitch-cni",
              "bridge": "k-vswitch0",
              "isGateway": true,
              "isDefaultGateway": true,
              "ipam": { "type": "host-local", "subnet": "{{block}}", "dataDir": "{{lab.First.Ovs.Folder}}/ipam" }
            }
            """;
        async Task<CniRun> CallAsync(string command)
        {
            using var running = (pod.Call(command) with { Stdin = configuration }).Start(("FABRIC_CNI_SOCKET", lab.First.CniSocket));
            return await CniCall.ReadAsync(running);
        }

        var added = (await CallAsync("ADD")).MustSucceed();

        var address = added.Json["ip4"]!["ip"]!.GetValue<string>();
        Assert.Equal("{\"cniVersion\":\"0.1.0\",\"ip4\":{\"ip\":\"" + address + "\",\"gateway\":\"" + gateway
            + "\",\"routes\":[{\"dst\":\"0.0.0.0/0\",\"gw\":\"" + gateway + "\"}]},\"dns\":{}}\n", added.Stdout);
        Assert.Contains($"inet {address} ", pod.Namespace.Ip("address", "show", "eth0"), StringComparison.Ordinal);
        Assert.Contains($"default via {gateway}", pod.Namespace.Ip("route"), StringComparison.Ordinal);
        pod.MustPing(other.Address);
        pod.MustPing(lab.First.Lab.Address.ToString());
        Assert.Equal(added.Stdout, (await CallAsync("ADD")).MustSucceed().Stdout);
        (await CallAsync("DEL")).MustSucceed();
        await Leaks.MustBeExactlyAsync(lab.First, other);
    });

    [SkippableFact]
    public Task A_collector_gets_samples_of_the_bridges_packets() => lab.TestAsync(async () =>
    {
        using var a = await lab.First.AddPodAsync();
        using var b = await lab.First.AddPodAsync();
        var sample = Task.Run(() => lab.First.Namespace.Run("sh", "-c", "timeout 60 nc -u -l -W 1 127.0.0.1 6343 | wc -c"));
        while (!sample.IsCompleted)
            a.Namespace.Run("ping", "-f", "-q", "-c", "500", b.Address);
        Assert.True(int.Parse(await sample, System.Globalization.CultureInfo.InvariantCulture) > 100);
    });
}
