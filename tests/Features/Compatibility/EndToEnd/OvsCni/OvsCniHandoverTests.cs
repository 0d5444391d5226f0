using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Pods that ovs-cni has attached, and what it needs to delete those that Fabric has attached.</summary>
[Collection(nameof(UserBridgeLab))]
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
public sealed class OvsCniHandoverTests(UserBridgeLab lab)
{
    private const string Notes = "/var/lib/cni/ovs-cni/cache";

    [SkippableTheory]
    [InlineData(true)]
    [InlineData(false)]
    public Task A_pod_that_ovs_cni_has_attached_is_deleted(bool hasNote) => lab.TestAsync(async () =>
    {
        using var pod = lab.NewPod("\"bridge\": \"br1\", \"vlan\": 100");
        using var other = lab.NewPod("\"bridge\": \"br1\", \"vlan\": 100");
        AttachAsOvsCni(pod, "vethaa000001");
        AttachAsOvsCni(other, "vethaa000002");
        var note = Path.Combine(Notes, $"{pod.Pod.ContainerId}-net1");
        if (hasNote)
        {
            Directory.CreateDirectory(Notes);
            File.WriteAllText(note, """
                {"Netconf":{"cniVersion":"0.4.0","name":"mynet","type":"ovs","ipam":{},"dns":{},"bridge":"br1","vlan":100,"mtu":0,"socket_file":""},
                 "OrigIfName":"","UserspaceMode":false,"VdpaType":""}
                """);
        }

        (await pod.DelAsync()).MustSucceed();

        Assert.Equal(("", "br1"), (lab.BridgeOf("vethaa000001"), lab.BridgeOf("vethaa000002")));
        Assert.Throws<LabException>(() => pod.Namespace.Ip("link", "show", "net1"));
        Assert.False(File.Exists(note));
        (await other.DelAsync()).MustSucceed();
    });

    [SkippableFact]
    public Task A_pod_that_ovs_cni_has_attached_is_checked_and_leaves_its_mirrors() => lab.TestAsync(async () =>
    {
        using var pod = lab.NewPod("\"bridge\": \"br1\", \"vlan\": 100");
        AttachAsOvsCni(pod, "vethaa000004");
        pod.SetAddress("192.0.2.1/24");
        var port = lab.PortOf("vethaa000004", "_uuid");
        lab.First.Ovs.Vsctl("--", "--id=@m", "create", "Mirror", "name=mirror-1", "external_ids:owner=ovs-cni.network.kubevirt.io",
            $"select_src_port={port}", "--", "add", "Bridge", "br1", "mirrors", "@m");
        var result = JsonNode.Parse($$"""
            { "cniVersion": "1.0.0", "interfaces": [ { "name": "vethaa000004" }, { "name": "net1", "sandbox": "{{pod.Namespace.NetnsPath}}" } ],
              "ips": [ { "interface": 1, "address": "192.0.2.1/24" } ] }
            """);
        var check = pod.Call("CHECK") with { PrevResult = result };
        var mirrors = pod.Call("CHECK") with
        {
            PrevResult = result,
            Extra = """{ "type": "ovs-mirror-producer", "bridge": "br1", "mirrors": [ { "name": "mirror-1", "ingress": true } ] }""",
        };

        (await check.RunAsync()).MustSucceed();
        (await mirrors.RunAsync()).MustSucceed();
        lab.First.Ovs.Vsctl("set", "Port", "vethaa000004", "tag=7");
        Assert.Contains("tag=7 instead of", (await check.RunAsync()).MustFail(106).Message, StringComparison.Ordinal);
        pod.Namespace.Ip("address", "flush", "dev", "net1");
        Assert.Contains("no address 192.0.2.1/24", (await check.RunAsync()).MustFail(106).Message, StringComparison.Ordinal);

        (await (mirrors with { Command = "DEL" }).RunAsync()).MustSucceed();
        Assert.Equal("", lab.First.Ovs.Vsctl("list", "Mirror").Trim());
        Assert.Equal("br1", lab.BridgeOf("vethaa000004"));
        (await mirrors.RunAsync()).MustFail(106);
        (await pod.DelAsync()).MustSucceed();
        (await check.RunAsync()).MustFail(3);
        (await (mirrors with { Command = "DEL" }).RunAsync()).MustSucceed();
    });

    [SkippableFact]
    public Task Ports_that_ovs_cni_has_left_without_a_device_go_with_the_next_add() => lab.TestAsync(async () =>
    {
        lab.First.Ovs.Vsctl("--no-wait", "add-port", "mynet1", "vethaa000005", "--", "set", "Port", "vethaa000005",
            "external_ids:contNetns=/run/netns/gone", "external_ids:contIface=net1", "external_ids:owner=ovs-cni.network.kubevirt.io");
        LabWait.Until(() => lab.First.Ovs.Vsctl("get", "Interface", "vethaa000005", "error").Contains("vethaa000005", StringComparison.Ordinal),
            "Open vSwitch can't open the device");

        using var pod = await lab.AddPodAsync("\"bridge\": \"br1\"");

        Assert.Equal("", lab.BridgeOf("vethaa000005"));
    });

    [SkippableFact]
    public Task A_port_whose_pod_is_gone_is_removed_by_a_del_without_its_namespace() => lab.TestAsync(async () =>
    {
        var pod = lab.NewPod("\"bridge\": \"br1\"");
        AttachAsOvsCni(pod, "vethaa000003");
        var del = pod.Call("DEL") with { Netns = "" };
        pod.Namespace.Dispose();

        await LabWait.UntilAsync(async () => (await del.RunAsync()).MustSucceed().Succeeded && lab.BridgeOf("vethaa000003").Length == 0,
            "Open vSwitch has seen that the device is gone, and the port is removed");
    });

    [SkippableFact]
    public Task Ovs_cni_finds_its_note_of_what_fabric_has_attached() => lab.TestAsync(async () =>
    {
        using var pod = await lab.AddPodAsync("\"vlan\": 100, \"args\": { \"cni\": { \"ovnPort\": \"none\" } }, \"bridge\": \"mynet1\"");
        var note = Path.Combine(Notes, $"{pod.Pod.ContainerId}-net1");

        var cached = JsonNode.Parse(File.ReadAllText(note))!;
        Assert.Equal("mynet1", cached["Netconf"]!["bridge"]!.GetValue<string>());
        Assert.Equal("ovs", cached["Netconf"]!["type"]!.GetValue<string>());
        Assert.Equal("none", lab.First.Ovs.Vsctl("get", "Interface", pod.HostInterface, "external_ids:iface-id").Trim().Trim('"'));

        var members = """
            "bridge": "mynet1", "mirrors": [ { "name": "mirror-1", "ingress": true } ]
            """;
        foreach (var (type, ending) in (ValueTuple<string, string>[])[("ovs-mirror-producer", "_prod"), ("ovs-mirror-consumer", "_cons")])
        {
            var mirror = pod.Call("ADD") with { Extra = $$"""{ "type": "{{type}}", {{members}} }""", PrevResult = pod.Added!.Json };
            (await mirror.RunAsync()).MustSucceed();
            Assert.Equal(pod.HostInterface, JsonNode.Parse(File.ReadAllText(note + ending))!["PrevResult"]!["interfaces"]![0]!["name"]!.GetValue<string>());
            (await (mirror with { Command = "DEL" }).RunAsync()).MustSucceed();
            Assert.False(File.Exists(note + ending));
            (await mirror.RunAsync()).MustSucceed();
        }

        (await pod.DelAsync()).MustSucceed();
        Assert.Empty(Directory.GetFiles(Notes, $"{pod.Pod.ContainerId}-*"));
    });

    [SkippableFact]
    public Task The_file_of_defaults_completes_the_configuration() => lab.TestAsync(async () =>
    {
        var folder = Directory.CreateTempSubdirectory("fab-t-ovs").FullName;
        lab.First.Ovs.DatabaseAppctl("ovsdb-server/add-remote", "ptcp:6640:127.0.0.1");
        try
        {
            var file = Path.Combine(folder, "ovs.conf");
            File.WriteAllText(file, """
                { "socket_file": "tcp:127.0.0.1:6640", "bridge": "mynet1", "vlan": 5,
                  "link_state_check_retries": 5, "link_state_check_interval": 1000 }
                """);
            using var pod = await lab.AddPodAsync($"\"configuration_path\": \"{file}\", \"vlan\": 6");

            Assert.Equal(("mynet1", "6"), (lab.BridgeOf(pod.HostInterface), lab.PortOf(pod.HostInterface, "tag")));
            lab.First.Ovs.Vsctl("set", "Port", pod.HostInterface, "tag=7");
            LabWait.Until(() => lab.PortOf(pod.HostInterface, "tag") == "6", "the port is repaired by that socket too");
            File.WriteAllText(file, "{ \"bridge\": ");
            Assert.StartsWith("configuration_path", (await pod.CheckAsync()).MustFail(7).Message, StringComparison.Ordinal);
            (await pod.DelAsync()).MustSucceed();
            Assert.Equal("", lab.BridgeOf(pod.HostInterface));
        }
        finally
        {
            lab.First.Ovs.DatabaseAppctl("ovsdb-server/remove-remote", "ptcp:6640:127.0.0.1");
            Directory.Delete(folder, recursive: true);
        }
    });

    /// <summary>The same rows and links that ovs-cni makes.</summary>
    private void AttachAsOvsCni(UserPod pod, string host)
    {
        lab.First.Namespace.Ip("link", "add", host, "type", "veth", "peer", "name", "net1", "netns", pod.Namespace.Name);
        lab.First.Namespace.Ip("link", "set", host, "up");
        pod.Namespace.Ip("link", "set", "net1", "up");
        lab.First.Ovs.Vsctl("add-port", "br1", host, "tag=100", "vlan_mode=access", "--", "set", "Port", host,
            $"external_ids:contNetns={pod.Namespace.NetnsPath}", "external_ids:contIface=net1", $"external_ids:contPodUid={pod.Pod.StaticUid}",
            "external_ids:owner=ovs-cni.network.kubevirt.io");
    }
}
