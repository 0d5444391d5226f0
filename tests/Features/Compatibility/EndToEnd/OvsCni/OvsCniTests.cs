using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>Configurations of ovs-cni, as its users have them (docs/reference/compatibility.md).</summary>
[Collection(nameof(UserBridgeLab))]
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
public sealed class OvsCniTests(UserBridgeLab lab)
{
    [SkippableFact]
    public Task An_access_port_is_made_as_ovs_cni_makes_it() => lab.TestAsync(async () =>
    {
        using var pod = await lab.AddPodAsync("""
            "bridge": "br1", "vlan": 100
            """);

        var host = pod.HostInterface;
        Assert.Equal(["name", "mac"], pod.Added!.Json["interfaces"]![0]!.AsObject().Select(m => m.Key));
        Assert.Equal("net1", pod.Added.Json["interfaces"]![1]!["name"]!.GetValue<string>());
        Assert.Equal(pod.Namespace.NetnsPath, pod.Added.Json["interfaces"]![1]!["sandbox"]!.GetValue<string>());
        Assert.Null(pod.Added.Json["ips"]);
        Assert.Equal("br1", lab.BridgeOf(host));
        Assert.Equal(("access", "100"), (lab.PortOf(host, "vlan_mode"), lab.PortOf(host, "tag")));
        var ids = lab.PortOf(host, "external_ids");
        Assert.Contains($"contNetns={pod.Namespace.NetnsPath}", ids, StringComparison.Ordinal);
        Assert.Contains($"contPodUid={pod.Pod.StaticUid}", ids, StringComparison.Ordinal);
        Assert.Contains("contIface=net1", ids, StringComparison.Ordinal);
        Assert.Contains("owner=ovs-cni.network.kubevirt.io", ids, StringComparison.Ordinal);
        (await pod.CheckAsync()).MustSucceed();
        Assert.Equal(pod.Added.Stdout, (await pod.Call("ADD").RunAsync()).MustSucceed().Stdout);

        (await pod.DelAsync()).MustSucceed();

        Assert.Equal("", lab.BridgeOf(host));
        Assert.Throws<LabException>(() => pod.Namespace.Ip("link", "show", "net1"));
        (await pod.DelAsync()).MustSucceed();
    });

    [SkippableTheory]
    [InlineData(68)]
    [InlineData(1200)]
    public Task A_link_may_be_too_small_for_ipv6(int mtu) => lab.TestAsync(async () =>
    {
        using var pod = await lab.AddPodAsync($"\"bridge\": \"br1\", \"mtu\": {mtu}");

        Assert.Contains($"mtu {mtu} ", pod.Namespace.Ip("link", "show", "net1"), StringComparison.Ordinal);
        (await pod.CheckAsync()).MustSucceed();
        Skip.If(!File.Exists("/usr/lib/cni/static"), "the reference plugin static is not installed");
        using var other = lab.NewPod(
            $$"""
            "bridge": "br1", "mtu": {{mtu}}, "ipam": { "type": "static", "addresses": [ { "address": "2001:db8::7/64" } ] }
            """, ipv6: true);
        Assert.Contains("at least 1280", (await other.Call("ADD").RunAsync()).MustFail(7).Message, StringComparison.Ordinal);
    });

    [SkippableFact]
    [Trait("Shard", "native")]
    public Task Pods_of_one_vlan_reach_each_other_and_a_trunk_gets_their_frames_tagged() => lab.TestAsync(async () =>
    {
        using var first = await lab.AddPodAsync("\"bridge\": \"br1\", \"vlan\": 42");
        using var second = await lab.AddPodAsync("\"bridge\": \"br1\", \"vlan\": 42");
        using var stranger = await lab.AddPodAsync("\"bridge\": \"br1\", \"vlan\": 43");
        using var trunk = await lab.AddPodAsync("""
            "bridge": "br1", "trunk": [ { "id": 42 }, { "minID": 1000, "maxID": 1010 } ]
            """);
        Assert.Equal(("trunk", "42 1000 1001 1002 1003 1004 1005 1006 1007 1008 1009 1010"),
            (lab.PortOf(trunk.HostInterface, "vlan_mode"), lab.PortOf(trunk.HostInterface, "trunks")));
        first.SetAddress("192.0.2.1/24");
        second.SetAddress("192.0.2.2/24");
        stranger.SetAddress("192.0.2.3/24");
        trunk.CountFrames(0, 42, 43);

        first.Pod.MustPing("192.0.2.2");
        Assert.False(stranger.Pod.Pings("192.0.2.2"));

        Assert.True(trunk.FramesOf(42) > 0);
        Assert.Equal((0, 0), (trunk.FramesOf(43), trunk.FramesOf(0)));
    });

    [SkippableTheory]
    [InlineData("192.0.2.7/24", null, "0a:58:c0:00:02:07")]
    [InlineData("2001:db8::7/64", null, "0a:58:f1:ad:3e:62")]
    [InlineData("192.0.2.7/24", "2001:db8::7/64", "0a:58:c0:00:02:07")]
    public Task An_ipam_plugin_s_addresses_are_the_container_interface_s(string first, string? second, string mac) => lab.TestAsync(async () =>
    {
        Skip.If(!File.Exists("/usr/lib/cni/static"), "the reference plugin static is not installed");
        var addresses = string.Join(", ", new[] { first, second }.OfType<string>().Select(a => $$"""{"address": "{{a}}"}"""));
        using var pod = await lab.AddPodAsync($$"""
            "bridge": "br1", "ipam": { "type": "static", "addresses": [ {{addresses}} ] }
            """, ipv6: true);

        var ips = pod.Added!.Json["ips"]!.AsArray();
        Assert.Equal(new[] { first, second }.OfType<string>(), ips.Select(ip => ip!["address"]!.GetValue<string>()));
        Assert.All(ips, ip => Assert.Equal(1, ip!["interface"]!.GetValue<int>()));
        Assert.Equal(mac, pod.Added.Json["interfaces"]![1]!["mac"]!.GetValue<string>());
        Assert.Contains(first, pod.Namespace.Ip("address", "show", "net1"), StringComparison.Ordinal);
        Assert.Contains(mac, pod.Namespace.Ip("link", "show", "net1"), StringComparison.Ordinal);
        (await pod.CheckAsync()).MustSucceed();
    });

    [SkippableFact]
    public Task A_bridge_is_never_made_and_the_error_names_those_that_exist() => lab.TestAsync(async () =>
    {
        using var pod = lab.NewPod("\"bridge\": \"br9\"");

        var error = (await pod.Call("ADD").RunAsync()).MustFail(7);

        Assert.StartsWith("bridge = \"br9\" is invalid", error.Message, StringComparison.Ordinal);
        string[] others = lab.Underlay.Datapath.IsKernel ? ["br1", "mynet1"] : ["br-phy", "br1", "mynet1"];
        Assert.Contains($"Open vSwitch has {string.Join(", ", others)}", error.Message + error.Details, StringComparison.Ordinal);
        (await lab.NewPod("\"bridge\": \"br-fabric\"").Call("ADD").RunAsync()).MustFail(7);
        Assert.DoesNotContain(AttachmentIdOf(pod), (await lab.First.StateAsync()).Ports.Keys);
        Assert.Equal(["br-fabric", .. others], lab.First.Ovs.Vsctl("list-br").Split('\n', StringSplitOptions.RemoveEmptyEntries).Order());
        (await pod.DelAsync()).MustSucceed();
    });

    [SkippableFact]
    public Task A_pod_has_many_interfaces_and_one_network_twice() => lab.TestAsync(async () =>
    {
        using var pod = lab.NewPod("\"bridge\": \"mynet1\", \"vlan\": 7, \"mtu\": 9000");
        var names = Enumerable.Range(1, 12).Select(n => $"net{n}").ToArray();

        var added = await Task.WhenAll(names.Select(n => pod.Call("ADD", n).RunAsync()));

        var ports = added.Select(a => a.MustSucceed().Json["interfaces"]![0]!["name"]!.GetValue<string>()).ToArray();
        Assert.Equal(12, ports.Distinct().Count());
        Assert.All(ports, p => Assert.Equal("mynet1", lab.BridgeOf(p)));
        Assert.All(names, n => Assert.Contains("mtu 9000", pod.Namespace.Ip("link", "show", n), StringComparison.Ordinal));
        Assert.All(await Task.WhenAll(names.Select(n => pod.Call("DEL", n).RunAsync())), d => d.MustSucceed());
        Assert.All(ports, p => Assert.Equal("", lab.BridgeOf(p)));
    });

    [SkippableFact]
    public Task Status_goes_by_the_bridge_and_gc_by_the_network() => lab.TestAsync(async () =>
    {
        using var kept = await lab.AddPodAsync("\"bridge\": \"br1\"");
        using var stale = await lab.AddPodAsync("\"bridge\": \"br1\"");
        var status = kept.Call("STATUS") with { CniVersion = "1.1.0", ContainerId = "", Netns = "" };
        (await status.RunAsync()).MustSucceed();
        Assert.Contains("br9", (await (status with { Extra = """{"type": "ovs", "bridge": "br9"}""" }).RunAsync()).MustFail(50).Message,
            StringComparison.Ordinal);

        (await (status with
        {
            Command = "GC",
            Extra = $$"""{"type": "ovs", "bridge": "br1", "cni.dev/valid-attachments": [{"containerID": "{{kept.Pod.ContainerId}}", "ifname": "net1"}]}""",
        }).RunAsync()).MustSucceed();

        Assert.Equal(("br1", ""), (lab.BridgeOf(kept.HostInterface), lab.BridgeOf(stale.HostInterface)));
    });

    private static AttachmentId AttachmentIdOf(UserPod pod) => AttachmentId.Parse($"{pod.Pod.ContainerId}/net1");

    [SkippableTheory]
    [InlineData("""{"cniVersion": "0.3.1", "type": "ovs", "bridge": "br1", "vlan": 100, IPAM}""")]
    [InlineData("""{"cniVersion": "1.0.0", "name": "storage", "plugins": [{"type": "ovs", "bridge": "br1", "vlan": 100, IPAM}]}""")]
    public Task A_Multus_definition_of_type_ovs_attaches_two_interfaces_to_the_users_bridge(string config) => lab.TestAsync(async () =>
    {
        Skip.If(!File.Exists("/usr/lib/cni/host-local"), "the reference plugin host-local is not installed");
        var leases = Path.Combine(Path.GetDirectoryName(lab.First.LogFile)!, "leases");
        config = config.Replace("IPAM", $$""" "ipam": {"type": "host-local", "subnet": "192.0.2.0/24", "dataDir": "{{leases}}"} """, StringComparison.Ordinal);
        using var pod = await lab.First.AddPodAsync();
        using var neighbour = await lab.First.AddPodAsync();
        var delegates = new[] { (pod, "net1"), (pod, "net2"), (neighbour, "net1") }
            .Select(d => new MultusDelegate(d.Item1, "storage", config, d.Item2)).ToArray();
        var results = new List<CniRun>();
        foreach (var attached in delegates)
            results.Add((await attached.AddAsync()).MustSucceed());

        Assert.All(results, r => Assert.Equal("100", lab.PortOf(r.Json["interfaces"]![0]!["name"]!.GetValue<string>(), "tag")));
        await LabWait.UntilAsync(() => Task.FromResult(neighbour.Pings(results[0].Address)), "the pods reach each other on the bridge");
        foreach (var attached in delegates)
            (await attached.DelAsync()).MustSucceed();
        await Leaks.MustBeExactlyAsync(lab.First, pod, neighbour);
        Assert.Empty(Directory.GetFiles(Path.Combine(leases, "storage"), "192.0.2.*"));
    });
}
