using System.Text.Json;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History.Tests;

/// <summary>
/// A node journal with causation links, as an agent writes it. The node joins the cluster, and a pod is attached and detached.
/// A second pod fails once, and then reuses the first pod's address. A peer joins, and a foreign flow is detected.
/// </summary>
internal sealed class Story : IAsyncDisposable
{
    public static readonly DateTimeOffset Start = new(2026, 5, 4, 3, 2, 1, TimeSpan.Zero);

    public static readonly AttachmentId Web = AttachmentId.Parse(
        "4f1d3f3b0c5e4b8a9d2c7e6f5a4b3c2d1e0f9a8b7c6d5e4f3a2b1c0d9e8f7a6b/eth0");

    public static readonly AttachmentId Db = AttachmentId.Parse(
        "9b8a7c6d5e4f3a2b1c0d9e8f7a6b4f1d3f3b0c5e4b8a9d2c7e6f5a4b3c2d1e0f/eth0");

    public const string ForeignFlow = "cookie=0xbad, table=0, priority=7,ip,nw_dst=10.244.1.3 actions=drop";

    private static readonly NodeName Name = new("node-a");
    private static readonly PersistenceId BridgeId = Bridge.Id("br-fabric");
    private static readonly PersistenceId Flows = FlowRecorder.Id("br-fabric");
    private static readonly PersistenceId Pool = AddressPool.Id("fabric", isV6: false);
    private static readonly PersistenceId Members = new("membership", "fabric");
    private static readonly PersistenceId Blocks = new("podcidr", "fabric");
    private static readonly PersistenceId Mesh = new("mesh", "default");

    private readonly WrittenJournal _journal = new(Name);

    private Story()
    {
    }

    public string Path => _journal.Path;

    public static async Task<Story> TellAsync()
    {
        var story = new Story();
        await story.JoinAsync();
        await story.AttachAsync(Web, new PodRef("default", "web-0", "0b9a"), "r1", 1_000);
        await story.AddPeerAsync(3_000);
        await story.DetachAsync(Web, "r2", 60_000);
        await story.FailAsync(Db, new PodRef("default", "db-0", "77c1"), "r3", 125_000);
        await story.AttachAsync(Db, new PodRef("default", "db-0", "77c1"), "r4", 126_000);
        await story.HappenAsync(Flows, 130_000, null, null, new FlowEvent.DriftFound(1, [ForeignFlow], 0, [], Repaired: true));
        return story;
    }

    /// <summary>The second pod is deleted, and the first one returns under its old ID.</summary>
    public async Task ContinueAsync()
    {
        await DetachAsync(Db, "r5", 140_000);
        await AttachAsync(Web, new PodRef("default", "web-0", "0b9a"), "r6", 141_000);
    }

    public ValueTask SaveSnapshotAsync(NodeState state) => _journal.SaveSnapshotAsync(NodeStateSnapshot.Of(state));

    public ValueTask DisposeAsync() => _journal.DisposeAsync();

    private async Task JoinAsync()
    {
        var cidr = Cidr.Parse("10.244.1.0/24");
        await HappenAsync(AgentLifecycle.Id(Name), 0, null, null, new NodeEvent.AgentStarted(Name, "5ad1ca3e", 7, "0.1.0", "boot-1", true));
        var up = await CopyAsync(Members, 4, "member-up/1", 10, null, "node node-a is up: its lease is held", Node("node-a", "1c2d"));
        var assigned = await CopyAsync(Blocks, 3, "pod-cidr-assigned/1", 12, up, $"node node-a was assigned {cidr}", null);
        await HappenAsync(AgentLifecycle.Id(Name), 13, null, assigned, new NodeEvent.PodCidrsAdopted([cidr]));
        await HappenAsync(Pool, 14, null, assigned, new PoolEvent.PoolOpened(cidr, PoolBlock.ReservedInPodCidr));
        await HappenAsync(BridgeId, 15, null, assigned, new BridgeEvent.BridgeConfigured("br-fabric", "system", 1, new InterfaceName("fabgw0"),
            MacAddress.Parse("0a:fa:b0:00:00:02"), new OfPort(2), new InterfaceName("fabtun0"), new OfPort(1), OverlayKind.Vxlan, 4789,
            new Vni(1), 1450, NodeNetworks.DefaultZone, [Cidr.Parse("10.244.0.0/16")], [cidr], [IpAddress.Parse("192.0.2.10")]));
        await ProgramAsync(20, null, Last(BridgeId));
    }

    private async Task AddPeerAsync(int at)
    {
        var peer = new NodeName("node-b");
        var up = await CopyAsync(Members, 6, "member-up/1", at, null, "node node-b is up: its lease is held", Node("node-b", "3e4f"));
        var joined = await CopyAsync(Mesh, 3, "vtep-joined/1", at + 5, up, "node node-b joined the mesh: VTEP 192.0.2.11, pods 10.244.2.0/24", null);
        await HappenAsync(Tunnel.Id(peer), at + 6, null, joined,
            new TunnelEvent.TunnelOpened(peer, "77aa", [IpAddress.Parse("192.0.2.11")], [Cidr.Parse("10.244.2.0/24")]));
        await ProgramAsync(at + 8, null, Last(Tunnel.Id(peer)));
    }

    private async Task<Causation> RequestAsync(AttachmentId attachment, PodRef pod, string request, int at)
    {
        var port = Port.Id(attachment);
        var ip = IpAddress.Parse("10.244.1.3");
        var attempt = (int)_journal.HeadOf(port) + 1;
        var requested = await HappenAsync(port, at, request, null, new PortEvent.AttachmentRequested(attachment, new NetworkName("fabric"), "d1",
            new SandboxRef("/run/netns/x", 4, 64), Entities.HostInterfaceName.Of(attachment), MacAddress.LocallyAdministered(64), 1450, pod,
            BridgeId, [Pool], [], null, [], [], attempt, "boot-1"), pod.ToObjectRef());
        await HappenAsync(Pool, at + 1, request, requested, new PoolEvent.AddressAllocated(attachment, ip, false));
        await HappenAsync(BridgeId, at + 1, request, requested, new BridgeEvent.OfPortTaken(attachment, new OfPort(64), false));
        await HappenAsync(port, at + 2, request, requested, new PortEvent.AddressAssigned(
            Pool, new AddressPrefix(ip, 24), IpAddress.Parse("10.244.1.1")));
        return await HappenAsync(port, at + 2, request, requested, new PortEvent.OfPortAssigned(new OfPort(64)));
    }

    private async Task AttachAsync(AttachmentId attachment, PodRef pod, string request, int at)
    {
        var complete = await RequestAsync(attachment, pod, request, at);
        await ProgramAsync(at + 5, request, complete);
        await HappenAsync(Port.Id(attachment), at + 9, request, complete, new PortEvent.AttachmentReady(_journal.State.Ports[attachment].Attempt, 11,
            MacAddress.Parse("0a:00:00:00:00:0b"), 2, MacAddress.LocallyAdministered(64), new OfPort(64), "5f0e",
            Start.AddMilliseconds(at + 7), Start.AddMilliseconds(at + 8)));
    }

    private async Task FailAsync(AttachmentId attachment, PodRef pod, string request, int at)
    {
        var complete = await RequestAsync(attachment, pod, request, at);
        var failed = await HappenAsync(Port.Id(attachment), at + 40, request, complete, new PortEvent.AttachmentFailed(
            _journal.State.Ports[attachment].Attempt + 1, "interface", "kernel", "the pod's namespace is gone"));
        await ReleaseAsync(attachment, failed, request, at + 45);
    }

    private async Task DetachAsync(AttachmentId attachment, string request, int at)
    {
        var pod = _journal.State.Ports[attachment].Request!.Pod!;
        var asked = await HappenAsync(Port.Id(attachment), at, request, null,
            new PortEvent.DetachRequested(_journal.State.Ports[attachment].Attempt + 1, "CNI DEL"), pod.ToObjectRef());
        await ProgramAsync(at + 2, request, asked);
        await ReleaseAsync(attachment, asked, request, at + 12);
    }

    private async Task ReleaseAsync(AttachmentId attachment, Causation cause, string request, int at)
    {
        var port = Port.Id(attachment);
        var attempt = _journal.State.Ports[attachment].Attempt;
        var removed = await HappenAsync(port, at, request, cause, new PortEvent.PortUnplumbed(attempt));
        await HappenAsync(BridgeId, at + 1, request, removed, new BridgeEvent.OfPortFreed(attachment, new OfPort(64), Start.AddMilliseconds(at + 1)));
        await HappenAsync(Pool, at + 1, request, removed, new PoolEvent.AddressReleased(
            attachment, IpAddress.Parse("10.244.1.3"), Start.AddMilliseconds(at + 1)));
        await HappenAsync(port, at + 2, request, removed, new PortEvent.AllocationReleased(BridgeId));
        await HappenAsync(port, at + 2, request, removed, new PortEvent.AllocationReleased(Pool));
        await HappenAsync(port, at + 2, request, removed, new PortEvent.Detached(attempt));
    }

    private Task ProgramAsync(int at, string? request, Causation cause) => _journal.ProgramAsync(Start.AddMilliseconds(at), cause, request);

    private async Task<Causation> CopyAsync(
        PersistenceId source, long number, string manifest, int at, Causation? cause, string text, ObjectRef? about)
    {
        using var payload = JsonDocument.Parse("{}");
        var seen = new ClusterEventObserved(source, number, manifest, HlcAt(at), payload.RootElement.Clone(), text);
        await HappenAsync(ClusterObserver.Id(source), at + 1, null, cause, seen, about);
        return new Causation(source, number);
    }

    private Task<Causation> HappenAsync(PersistenceId stream, int at, string? request, Causation? cause, IEvent e, ObjectRef? about = null) =>
        _journal.HappenAsync(stream, Start.AddMilliseconds(at), e, cause, request, about);

    private Causation Last(PersistenceId stream) => new(stream, _journal.HeadOf(stream));

    private static Hlc HlcAt(int at) => new(Start.AddMilliseconds(at).ToUnixTimeMilliseconds(), 0);

    private static ObjectRef Node(string name, string uid) => new("Node", "", name, uid, "");
}
