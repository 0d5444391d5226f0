using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History.Tests;

/// <summary>Two nodes have tunnels to each other from second 10 on. The report covers the seconds 0 to 100.</summary>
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

        Assert.Equal(["10-12 Refused / ", "12-100 Unknown / the journal of b ends before"], await SpansAsync(_a, _b));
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

    private static async Task<string[]> SpansAsync(params TestNode[] nodes)
    {
        var evidence = new List<EncryptionEvidence>();
        foreach (var node in nodes)
        {
            await using var history = await NodeHistory.OpenAsync(node.Journal.Path, default);
            evidence.Add(await EncryptionEvidence.ReadAsync(history, At(0), At(100), node.IsCurrent, default));
        }
        return
        [
            .. EncryptionReport.Of(evidence, At(0), At(100)).Spans.Select(span =>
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
            await Journal.HappenAsync(NodeLife.Id(_name), At(5), new NodeEvent.AgentStarted(_name, "uid", 1, "1.0.0", "boot", NewBoot: false));
            await Journal.HappenAsync(Tunnel.Id(_peer), At(10), new TunnelEvent.TunnelOpened(_peer, "uid", [IpAddress.Parse("192.0.2.1")], [PeerCidr]));
        }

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
