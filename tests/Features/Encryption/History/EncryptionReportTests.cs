using Fabric.Encryption;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Routing;

namespace Fabric.History.Tests;

/// <summary>Two nodes have tunnels to each other from second 10 on. The report covers the seconds 0 to 100.</summary>
[Trait("Feature", "encryption")]
public sealed class EncryptionReportTests : IAsyncLifetime
{
    private static readonly DateTimeOffset s_start = new(2026, 5, 4, 3, 0, 0, TimeSpan.Zero);

    private readonly TestNode _a = new("a", "b"), _b = new("b", "a");

    public async Task InitializeAsync()
    {
        await _a.JoinAsync();
        await _b.JoinAsync();
    }

    public async Task DisposeAsync()
    {
        await _a.Journal.DisposeAsync();
        await _b.Journal.DisposeAsync();
    }

    [Fact]
    public async Task Each_stage_and_each_key_is_a_span()
    {
        await _a.SetAsync(20, EncryptionMode.On, own: 1, peer: 2);
        await _b.SetAsync(21, EncryptionMode.On, own: 2, peer: 1);
        await _a.SetAsync(30, EncryptionMode.Strict, own: 1, peer: 2);
        await _b.SetAsync(31, EncryptionMode.Strict, own: 2, peer: 1);
        await _a.SetAsync(40, EncryptionMode.Strict, own: 3, peer: 2);
        await _b.SetAsync(41, EncryptionMode.Strict, own: 2, peer: 3);

        Assert.Equal(
            [
                "10-20 Plaintext / a and b did not encrypt", "20-21 Plaintext 1/2 b did not encrypt",
                "21-30 Encrypted 1/2 a and b would have accepted plaintext", "30-31 Encrypted 1/2 b would have accepted plaintext",
                "31-40 Refused 1/2 ", "40-41 Refused 3,1/2 ", "41-100 Refused 3/2 ",
            ], await SpansAsync(_a, _b));
    }

    [Fact]
    public async Task A_node_that_was_strict_before_its_first_tunnel_has_no_gap_although_it_journals_that_later()
    {
        await _a.BeStrictFromTheStartAsync();
        await _b.BeStrictFromTheStartAsync();

        Assert.Equal(["10-100 Refused / "], await SpansAsync(_a, _b));
    }

    [Fact]
    public async Task An_interruption_is_a_gap_also_if_it_was_found_after_the_period()
    {
        await _a.BeStrictFromTheStartAsync();
        await _b.BeStrictFromTheStartAsync();
        await _b.RecordAsync(200, new EncryptionInterrupted("the rules were missing", At(90), []));

        Assert.Equal(["10-90 Refused / ", "90-100 Unknown / on b the rules were missing"], await SpansAsync(_a, _b));
    }

    [Fact]
    public async Task A_missing_journal_proves_nothing()
    {
        await _a.BeStrictFromTheStartAsync();

        Assert.Equal(["10-100 Unknown / the journal of b is missing"], await SpansAsync(_a));
    }

    [Fact]
    public async Task A_copy_of_a_journal_proves_nothing_after_its_last_event()
    {
        await _a.BeStrictFromTheStartAsync();
        await _b.BeStrictFromTheStartAsync();
        _b.IsCurrent = false;

        Assert.Equal(["10-12 Refused / ", "12-100 Unknown / the journal of b ends before that time"], await SpansAsync(_a, _b));
    }

    [Fact]
    public async Task The_gap_after_the_journal_of_a_removed_node_ends_with_its_removal()
    {
        await _a.BeStrictFromTheStartAsync();
        await _b.BeStrictFromTheStartAsync();
        _b.IsCurrent = false;
        await _a.CloseTunnelAsync(20, "b");

        Assert.Equal(["10-12 Refused / ", "12-20 Unknown / the journal of b ends before that time"], await SpansAsync(_a, _b));
    }

    [Fact]
    public async Task A_node_that_was_removed_before_the_period_has_no_gap()
    {
        _b.IsCurrent = false;
        await _a.CloseTunnelAsync(20, "b");

        Assert.Empty(await SpansAsync(since: 50, _a, _b));
    }

    [Fact]
    public async Task Copies_that_all_end_with_open_tunnels_show_no_removal()
    {
        await _a.BeStrictFromTheStartAsync();
        (_a.IsCurrent, _b.IsCurrent) = (false, false);

        Assert.Equal(["50-100 Unknown / the journal of a ends before that time"], await SpansAsync(since: 50, _a, _b));
    }

    [Theory]
    [InlineData(false, "12-20 Unknown / the journal of b ends before that time")]
    [InlineData(true, "12-100 Unknown / the journal of b ends before that time")]
    public async Task A_node_counts_as_removed_only_if_no_later_journal_has_a_tunnel_to_it(bool isThirdCurrent, string lastSpanOfBAndC)
    {
        var c = new TestNode("c", "b") { IsCurrent = isThirdCurrent };
        await using var journal = c.Journal;
        await c.JoinAsync();
        await c.BeStrictFromTheStartAsync();
        await _b.BeStrictFromTheStartAsync();
        _b.IsCurrent = false;
        await _a.OpenTunnelAsync(11, "c");
        await _a.CloseTunnelAsync(20, "b");
        await _a.CloseTunnelAsync(30, "c");

        Assert.Equal(lastSpanOfBAndC, (await SpansAsync(_a, _b, c))[^1]);
    }

    [Fact]
    public async Task A_direct_path_is_plaintext_beside_a_session()
    {
        await _a.SetAsync(10, EncryptionMode.On, own: 1, peer: 2);
        await _b.SetAsync(10, EncryptionMode.Strict, own: 2, peer: 1);
        var stream = RoutingChanged.Stream(new NodeName("a"));
        await _a.Journal.HappenAsync(ClusterObserver.Id(stream), At(50),
            new RoutingChanged(RoutingMode.Hybrid, [new PeerRoute(new NodeName("b"), TestNode.PeerCidr, PathKind.Direct, null)], [])
                { Source = stream, SequenceNr = 1 });

        Assert.Equal(["10-50 Encrypted 1/2 a would have accepted plaintext", "50-100 Plaintext 1/2 a did not encrypt"], await SpansAsync(_a, _b));
    }

    private static DateTimeOffset At(int second) => s_start.AddSeconds(second);

    private static Task<string[]> SpansAsync(params TestNode[] nodes) => SpansAsync(since: 0, nodes);

    private static async Task<string[]> SpansAsync(int since, params TestNode[] nodes)
    {
        var evidence = new List<EncryptionEvidence>();
        foreach (var node in nodes)
        {
            await using var history = await NodeHistory.OpenAsync(node.Journal.Path, default);
            evidence.Add(await EncryptionEvidence.ReadAsync(history, At(since), At(100), node.IsCurrent, default));
        }
        return
        [
            .. EncryptionReport.Of(evidence, At(since), At(100)).Spans.Select(span =>
                $"{(span.From - s_start).TotalSeconds}-{(span.To - s_start).TotalSeconds} {span.Protection} {Numbers(span.NodeKeys)}/{Numbers(span.PeerKeys)} {span.Reason}"),
        ];

        static string Numbers(IEnumerable<PublicKey> keys) => string.Join(',', keys.Select(key => key.ToBytes()[0]));
    }

    private sealed class TestNode(string name, string peerName)
    {
        private readonly NodeName _name = new(name), _peer = new(peerName);

        public static Cidr PeerCidr { get; } = Cidr.Parse("10.244.1.0/24");

        public WrittenJournal Journal { get; } = new(new NodeName(name));

        public bool IsCurrent { get; set; } = true;

        public async Task JoinAsync()
        {
            await Journal.HappenAsync(AgentLifecycle.Id(_name), At(5), new NodeEvent.AgentStarted(_name, "uid", 1, "1.0.0", "boot", NewBoot: false));
            await OpenTunnelAsync(10, _peer.Value);
        }

        public async Task OpenTunnelAsync(int second, string peer) => await Journal.HappenAsync(Tunnel.Id(new NodeName(peer)), At(second),
            new TunnelEvent.TunnelOpened(new NodeName(peer), "uid", [IpAddress.Parse("192.0.2.1")], [PeerCidr]));

        public async Task CloseTunnelAsync(int second, string peer) =>
            await Journal.HappenAsync(Tunnel.Id(new NodeName(peer)), At(second), new TunnelEvent.TunnelClosed(new NodeName(peer), "removed"));

        public Task BeStrictFromTheStartAsync() => RecordAsync(12, new EncryptionChanged(EncryptionMode.Strict, [], [], []) { StrictSince = At(4) });

        public Task SetAsync(int second, EncryptionMode mode, byte own, byte peer) => RecordAsync(second, new EncryptionChanged(mode, [Key(own)],
            [new EncryptionPeer(_peer, "uid", 61_820, [Key(peer)], new SessionKeys(Key(own).PublicKey, Key(peer).PublicKey))], []));

        public async Task RecordAsync(int second, EncryptionEvent e)
        {
            var source = EncryptionEvent.Stream(_name);
            await Journal.HappenAsync(ClusterObserver.Id(source), At(second),
                e with { Source = source, SequenceNr = Journal.HeadOf(ClusterObserver.Id(source)) + 1 });
        }

        private static WireGuardKey Key(byte number) => new(number, new PublicKey([.. Enumerable.Repeat(number, PublicKey.Bytes)]));
    }
}
