using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>ovs-cni's mirror plugins, behind a port in the plugins' list.</summary>
[Collection(nameof(UserBridgeLab))]
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
public sealed class OvsMirrorTests(UserBridgeLab lab)
{
    private const string Access = "\"bridge\": \"br1\", \"vlan\": 100";

    private const string Both = """
        "type": "ovs-mirror-producer", "bridge": "br1", "mirrors": [ { "name": "mirror-1", "ingress": true, "egress": true }, { "name": "mirror-2", "egress": true } ]
        """;

    private const string Consumer = """
        "type": "ovs-mirror-consumer", "bridge": "br1", "mirrors": [ { "name": "mirror-1" } ]
        """;

    [SkippableFact]
    public Task A_consumer_gets_copies_of_what_a_producer_sends_and_gets() => lab.TestAsync(async () =>
    {
        using var producer = await lab.AddPodAsync(Access);
        using var peer = await lab.AddPodAsync(Access);
        using var consumer = await lab.AddPodAsync("\"bridge\": \"br1\", \"vlan\": 200");
        var result = producer.Added!.Json;

        Assert.True(JsonNode.DeepEquals(result, (await Call(producer, "ADD", Both).RunAsync()).MustSucceed().Json));
        (await Call(consumer, "ADD", Consumer).RunAsync()).MustSucceed();

        Assert.Equal("mirror-1 mirror-2", Mirrors("name"));
        Assert.Contains("owner=ovs-cni.network.kubevirt.io", Mirrors("external_ids"), StringComparison.Ordinal);
        producer.SetAddress("192.0.2.1/24");
        peer.SetAddress("192.0.2.2/24");
        consumer.CountFrames(0);
        producer.Pod.MustPing("192.0.2.2");
        Assert.True(consumer.FramesOf(0) > 0);
        (await Call(producer, "CHECK", Both).RunAsync()).MustSucceed();
        (await Call(consumer, "CHECK", Consumer).RunAsync()).MustSucceed();
        Assert.StartsWith($"cannot attach port {UuidOf(peer)} to mirror mirror-1 because there is already another port. Error: {consumer.HostInterface} ",
            (await Call(peer, "ADD", Consumer).RunAsync()).MustFail(7).Message, StringComparison.Ordinal);

        lab.First.Ovs.Vsctl("del-port", producer.HostInterface);
        LabWait.Until(() => lab.BridgeOf(producer.HostInterface) == "br1" && Mirrors("select_dst_port") == $"{UuidOf(producer)} {UuidOf(producer)}",
            "the port is back, and so are its mirrors");
        lab.First.Ovs.Vsctl("clear", "Bridge", "br1", "mirrors");
        Assert.Contains("mirror-1", (await Call(consumer, "CHECK", Consumer).RunAsync()).MustFail(106).Message, StringComparison.Ordinal);
        (await Call(producer, "ADD", Both).RunAsync()).MustSucceed();
        (await Call(consumer, "ADD", Consumer).RunAsync()).MustSucceed();

        (await Call(producer, "DEL", Both).RunAsync()).MustSucceed();
        Assert.Equal("mirror-1", Mirrors("name"));
        (await Call(consumer, "DEL", Consumer).RunAsync()).MustSucceed();
        Assert.Equal("", Mirrors("name"));
        (await Call(consumer, "DEL", Consumer).RunAsync()).MustSucceed();
    });

    [SkippableFact]
    public Task The_next_agent_removes_the_port_and_mirrors_of_a_pod_that_was_deleted_without_one() => lab.TestAsync(async () =>
    {
        using var producer = await lab.AddPodAsync(Access);
        (await Call(producer, "ADD", Both).RunAsync()).MustSucceed();
        lab.First.Agent!.Kill();

        (await Call(producer, "DEL", Both).RunWithoutAgentAsync()).MustSucceed();
        Assert.Contains("net1", producer.Namespace.Ip("-br", "link", "show"), StringComparison.Ordinal);
        (await producer.Call("DEL").RunWithoutAgentAsync()).MustSucceed();
        Assert.DoesNotContain("net1", producer.Namespace.Ip("-br", "link", "show"), StringComparison.Ordinal);

        await lab.First.StartAsync();
        LabWait.Until(() => lab.BridgeOf(producer.HostInterface) == "", "the port is removed");
        Assert.Equal("", Mirrors("name"));
    });

    [SkippableFact]
    public Task What_others_do_to_mirrors_stays_as_it_is() => lab.TestAsync(async () =>
    {
        using var producer = await lab.AddPodAsync(Access);
        using var chosen = await lab.AddPodAsync(Access);
        (await Call(producer, "ADD", Both).RunAsync()).MustSucceed();
        lab.First.Ovs.Vsctl("set", "Mirror", "mirror-1", $"output_port={UuidOf(chosen)}");
        // ovs-cni makes a mirror empty, and fills it a moment later.
        foreach (var bridge in (string[])["br1", "mynet1"])
        {
            lab.First.Ovs.Vsctl("--", "--id=@m", "create", "Mirror", $"name=new-{bridge}", "external_ids:owner=ovs-cni.network.kubevirt.io",
                "--", "add", "Bridge", bridge, "mirrors", "@m");
        }

        // Once this is repaired, Fabric has seen everything before it.
        lab.First.Ovs.Vsctl("set", "Port", chosen.HostInterface, "tag=7");
        LabWait.Until(() => lab.PortOf(chosen.HostInterface, "tag") == "100", "the port is repaired");
        Assert.Equal("mirror-1 mirror-2 new-br1 new-mynet1", Mirrors("name"));
        Assert.Equal(UuidOf(chosen), Mirrors("output_port"));

        (await Call(producer, "DEL", Both).RunAsync()).MustSucceed();
        // As with ovs-cni, a mirror plugin's call removes its own bridge's empty ones.
        Assert.Equal("mirror-1 new-mynet1", Mirrors("name"));
        Assert.Equal(("", UuidOf(chosen)), (Mirrors("select_src_port"), Mirrors("output_port")));
        lab.First.Ovs.Vsctl("clear", "Bridge", "mynet1", "mirrors");
    });

    [SkippableFact]
    public Task A_producer_without_a_direction_is_refused_in_ovs_cnis_words() => lab.TestAsync(async () =>
    {
        using var pod = await lab.AddPodAsync(Access);
        Assert.Equal($"cannot attach port {UuidOf(pod)} to mirror m: a mirror producer must have either a ingress or an egress or both",
            (await Call(pod, "ADD", """
                "type": "ovs-mirror-producer", "bridge": "br1", "mirrors": [ { "name": "m" } ]
                """).RunAsync()).MustFail(7).Message);
        Assert.Equal("", Mirrors("name"));
    });

    [SkippableTheory]
    [InlineData("\"type\": \"ovs-mirror-producer\", \"bridge\": \"br1\", \"mirrors\": [ { \"ingress\": true } ]", "mirrors = ")]
    [InlineData("\"type\": \"ovs-mirror-producer\", \"bridge\": \"br1\", \"mirrors\": [ { \"name\": \"m\", \"ingress\": \"yes\" } ]", "mirrors.ingress = ")]
    [InlineData("\"type\": \"ovs-mirror-consumer\", \"bridge\": \"br1\"", "mirrors is missing")]
    [InlineData("\"type\": \"ovs-mirror-consumer\", \"mirrors\": [ { \"name\": \"m\" } ]", "bridge is missing")]
    [InlineData("\"type\": \"ovs-mirror-consumer\", \"bridge\": \"mynet1\", \"mirrors\": [ { \"name\": \"m\" } ]", "bridge = \"mynet1\"")]
    public Task A_bad_mirror_is_refused_and_nothing_changes(string members, string named) => lab.TestAsync(async () =>
    {
        using var pod = await lab.AddPodAsync(Access);
        Assert.StartsWith(named, (await Call(pod, "ADD", members).RunAsync()).MustFail(7).Message, StringComparison.Ordinal);
        Assert.Equal("", Mirrors("name"));
    });

    private static CniCall Call(UserPod pod, string command, string members) =>
        pod.Call(command) with { Extra = $"{{{members}}}", PrevResult = pod.Added!.Json };

    private string UuidOf(UserPod pod) => lab.PortOf(pod.HostInterface, "_uuid");

    private string Mirrors(string column) => string.Join(' ', lab.First.Ovs.Vsctl("--bare", "--columns=" + column, "list", "Mirror")
        .Split('\n', StringSplitOptions.RemoveEmptyEntries).Order(StringComparer.Ordinal));
}
