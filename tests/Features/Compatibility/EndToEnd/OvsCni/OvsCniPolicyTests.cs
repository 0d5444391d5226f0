using System.Text;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.Policy;

namespace Fabric.EndToEnd;

[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
[Trait("Feature", "policies")]
[Trait("Tier", "all")]
[Trait("Datapath", "both")]
public sealed class OvsCniPolicyTests(PolicyLab lab) : IClassFixture<PolicyLab>
{
    private const string Db = "192.0.2.1", Web = "192.0.2.2", Other = "192.0.2.3";

    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    private ScratchOvs Ovs => lab.First.Ovs;

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task A_MultiNetworkPolicy_isolates_a_guest_behind_a_port_of_type_ovs() => TestAsync(async () =>
    {
        PutPolicy("web");
        using var web = await AttachAsync("web", Web);
        using var other = await AttachAsync("other", Other);
        using var db = await AttachAsync("db", Db);
        Assert.False(other.Pod.Pings(Db));
        await UntilAsync(() => web.Pod.Pings(Db), "the label is allowed");
        other.Pod.MustPing(db.Pod.Address);
        (await db.CheckAsync()).MustSucceed();

        using var guest = BridgeGuest(db, "192.0.2.9");
        web.Pod.MustPing("192.0.2.9");
        Assert.False(other.Pod.Pings("192.0.2.9"));
        guest.MustPing(Other);

        await lab.First.CrashAndRestartAsync();
        PutPolicy("other");
        await UntilAsync(() => other.Pod.Pings("192.0.2.9") && !web.Pod.Pings("192.0.2.9"), "the next agent follows changes");

        PutPolicy("db");
        using var replica = await AttachAsync("db", "192.0.2.4");
        await UntilAsync(() => replica.Namespace.Pings("192.0.2.9", 4000, mayFragment: true), "fragments cross two filter bridges");
        (await replica.DelAsync()).MustSucceed();
        (await db.DelAsync()).MustSucceed();
        Assert.Empty(FilterBridges());
    });

    [SkippableFact]
    public Task A_port_keeps_its_row_number_mirror_and_connections_when_a_policy_comes_and_goes() => TestAsync(async () =>
    {
        using var web = await AttachAsync("web", Web);
        using var other = await AttachAsync("other", Other);
        using var db = await AttachAsync("db", Db);
        using var consumer = await AttachAsync("db", "192.0.2.4");
        await MirrorAsync(db, "producer", ", \"ingress\": true, \"egress\": true");
        await MirrorAsync(consumer, "consumer", "");
        using var connection = await OpenConnection.OpenAsync(web.Namespace, db.Namespace, Db, 80);
        var (before, complaints) = (PortOf(db), new AgentComplaints([lab.First]));

        PutPolicy("web");
        await UntilAsync(() => !other.Pod.Pings(Db) && web.Pod.Pings(Db), "the policy applies");
        Assert.Equal(before, PortOf(db));
        await connection.MustWorkAsync(100_000);
        consumer.CountFrames(0);
        await UntilAsync(() => web.Pod.Pings(Db) && consumer.FramesOf(0) >= 2, "the selected consumer gets the copies");
        (await db.CheckAsync()).MustSucceed();

        await DeletePolicyAsync();
        await UntilAsync(() => FilterBridges().Length == 0 && other.Pod.Pings(Db), "the policy is gone");
        await UntilAsync(() => !lab.First.Namespace.Ip("link").Contains("filter bridge link", StringComparison.Ordinal), "the mirrored port's veth pair is gone");
        Assert.Equal(before, PortOf(db));
        await connection.MustWorkAsync(100_000);
        Assert.DoesNotContain(complaints.Of(lab.First), complaint => complaint.Contains("was repaired", StringComparison.Ordinal));
    });

    [SkippableFact]
    public Task The_filter_is_repaired_and_no_forbidden_packet_passes_meanwhile() => TestAsync(async () =>
    {
        PutPolicy("web");
        using var web = await AttachAsync("web", Web);
        using var other = await AttachAsync("other", Other);
        using var db = await AttachAsync("db", Db);
        using var connection = await OpenConnection.OpenAsync(web.Namespace, db.Namespace, Db, 80);
        using var capture = await PacketCapture.StartAsync(db.Namespace, "net1");
        var filter = Assert.Single(FilterBridges());

        foreach (var damage in (Action[])
        [
            () => Ovs.Ofctl("del-flows", filter),
            () => Ovs.Vsctl("del-br", filter),
            () => Ovs.Vsctl("del-port", db.HostInterface),
            () => Ovs.Vsctl("del-port", $"{db.HostInterface[^Math.Min(13, db.HostInterface.Length)..]}-f"),
            () =>
            {
                Ovs.KillVswitchd();
                Ovs.StartVswitchd();
            },
        ])
        {
            damage();
            await UntilAsync(() => !other.Pod.Pings(Db) && web.Pod.Pings(Db), "the filter is back");
            await connection.MustWorkAsync();
        }

        // Without its journal and the API, the agent does not know the policy.
        lab.Way.SetDown(true);
        lab.First.Agent!.Kill();
        File.Delete(lab.First.JournalPath);
        Ovs.Vsctl("set", "Port", db.HostInterface, "tag=101");
        lab.First.Launch();
        await UntilAsync(() => Ovs.Vsctl("get", "Port", db.HostInterface, "tag").Trim() == "100", "the agent has compared the port");
        Assert.False(other.Pod.Pings(Db));
        lab.Way.SetDown(false);
        await lab.First.WaitUntilReadyAsync();
        web.Pod.MustPing(Db);
        Assert.Equal(0, capture.Count($"icmp and src {Other}").Packets);
    });

    [SkippableFact]
    public Task A_pod_of_the_last_release_keeps_its_connections_and_loses_the_rules_inside_it()
    {
        var released = new PolicyLab();
        return released.TestFromLastReleaseAsync(new OvsCniPolicyTests(released).UpgradeAndRollBackAsync);
    }

    private Task UpgradeAndRollBackAsync() => TestAsync(async () =>
    {
        PutPolicy("web");
        using var web = await AttachAsync("web", Web);
        using var other = await AttachAsync("other", Other);
        using var db = await AttachAsync("db", Db);
        using var connection = await OpenConnection.OpenAsync(web.Namespace, db.Namespace, Db, 80);
        Assert.NotEmpty(db.Namespace.Run("nft", "list", "tables"));

        await RestartAsync(null);

        await UntilAsync(() => db.Namespace.Run("nft", "list", "tables").Length == 0, "the pod's table is gone");
        Assert.False(other.Pod.Pings(Db));
        await connection.MustWorkAsync(100_000);

        // The changelog's step for a rollback.
        await RestartAsync(Shipped.ReleasedAgent);
        Ovs.Vsctl("del-br", Assert.Single(FilterBridges()), "--", "del-port", db.HostInterface);
        await UntilAsync(() => web.Pod.Pings(Db) && !other.Pod.Pings(Db), "the last release has the port again");

        Task RestartAsync(string? program)
        {
            lab.First.Program = program;
            return lab.First.CrashAndRestartAsync();
        }
    });

    private static Task UntilAsync(Func<bool> condition, string what) => LabWait.UntilAsync(() => Task.FromResult(condition()), what, Long);

    private static async Task MirrorAsync(UserPod pod, string role, string members) => (await (pod.Call("ADD") with
    {
        Extra = $$"""{"type": "ovs-mirror-{{role}}", "bridge": "{{UserBridgeLab.Bridge}}", "mirrors": [{"name": "mirror-1"{{members}} }]}""",
        PrevResult = pod.Added!.Json,
    }).RunAsync()).MustSucceed();

    private Task TestAsync(Func<Task> body) => lab.TestAsync(async () =>
    {
        lab.Server.Apply($$$"""
            apiVersion: k8s.cni.cncf.io/v1
            kind: NetworkAttachmentDefinition
            metadata: {name: mynet, namespace: default}
            spec: {config: '{"cniVersion": "1.0.0", "type": "ovs", "bridge": "{{{UserBridgeLab.Bridge}}}"}'}
            """);
        try
        {
            await body();
        }
        finally
        {
            lab.Way.SetDown(false);
            // The body may have deleted the policy.
            PutPolicy("web");
            await DeletePolicyAsync();
        }
    });

    private async Task<UserPod> AttachAsync(string app, string address)
    {
        var name = $"{app}-{Guid.NewGuid():N}";
        var pod = new UserPod(await lab.AttachAsync(lab.First, name, app), $"\"bridge\": \"{UserBridgeLab.Bridge}\", \"vlan\": 100");
        await pod.AddAsync();
        pod.SetAddress($"{address}/24");
        await lab.Api.PatchAsync(PodObject.Resource, "default", name, new ApiPatch.Merge(Encoding.UTF8.GetBytes(
            $$$"""
            {"metadata": {"annotations": {"k8s.v1.cni.cncf.io/network-status":
              "[{\"name\": \"default/mynet\", \"interface\": \"net1\", \"ips\": [\"{{{address}}}\"]}]"} } }
            """)), null, default);
        return pod;
    }

    /// <summary>Puts a machine with its own MAC and address behind the pod's interface, as KubeVirt's bridge binding does.</summary>
    private LabNamespace BridgeGuest(UserPod pod, string address)
    {
        var guest = LabNamespace.Create("guest");
        pod.Namespace.Run(["ip", "-batch", "-"], null, $"""
            address flush dev net1
            link add binding up type bridge
            link add tap up master binding type veth peer name eth0 netns {guest.Name}
            link set net1 master binding

            """);
        Ovs.Datapath.PrepareSender(guest, "eth0");
        guest.Run(["ip", "-batch", "-"], null, $"address add {address}/24 dev eth0\nlink set eth0 up\n");
        return guest;
    }

    /// <summary>What the user sees of the port: its row, VLANs and number.</summary>
    private string PortOf(UserPod pod)
    {
        var row = Ovs.Vsctl("--columns=_uuid,name,tag,vlan_mode,trunks,external_ids", "list", "Port", pod.HostInterface);
        var device = Ovs.Vsctl("--bare", "--columns=interfaces", "list", "Port", pod.HostInterface).Trim();
        return row + Ovs.Vsctl("port-to-br", pod.HostInterface) + Ovs.Vsctl("get", "Interface", device, "ofport");
    }

    private string[] FilterBridges() => [.. Ovs.Vsctl("list-br").Split('\n').Where(name => name.EndsWith("-filter", StringComparison.Ordinal))];

    private void PutPolicy(string app) => lab.Server.Apply($$$"""
        apiVersion: k8s.cni.cncf.io/v1beta1
        kind: MultiNetworkPolicy
        metadata: {name: lan, namespace: default, annotations: {k8s.v1.cni.cncf.io/policy-for: mynet}}
        spec: {podSelector: {matchLabels: {app: db}}, ingress: [{from: [{podSelector: {matchLabels: {app: {{{app}}} } } }]}]}
        """);

    private Task DeletePolicyAsync() => lab.Api.DeleteAsync(MultiNetworkPolicyObject.Resource, "default", "lan", null, default);
}
