using System.Net;
using Fabric.Actors;
using Fabric.Contracts;
using Fabric.Lab;
using Microsoft.Extensions.Time.Testing;

namespace Fabric.Remoting.Tests;

public sealed class AgentCertificatesTests
{
    private static readonly CertificateTimings Times = new() { RefreshInterval = TimeSpan.FromHours(1) };

    private readonly MemoryClusterStore _store = new();
    private readonly FakeTimeProvider _time = new(new DateTimeOffset(2031, 5, 6, 7, 8, 9, TimeSpan.Zero));

    [Fact]
    public async Task Agents_that_start_concurrently_create_one_CA()
    {
        var agents = await Task.WhenAll(Enumerable.Range(1, 8).Select(n => Task.Run(() => OpenAsync($"node-{n}"))));

        Assert.Single(agents.Select(a => a.Current.Trusted.Single().Thumbprint).Distinct());
        Assert.True(await TestPeer.ConnectsAsync(agents[0], agents[7]));
    }

    [Fact]
    public async Task Agents_of_two_clusters_refuse_each_other()
    {
        var one = await OpenAsync("node-1");
        var other = await TestPeer.CertificatesAsync(new MemoryClusterStore(), _time);

        Assert.False(await TestPeer.ConnectsAsync(one, other));
        Assert.False(await TestPeer.ConnectsAsync(other, one));
    }

    [Fact]
    public async Task A_certificate_is_valid_only_for_its_own_address()
    {
        var one = await OpenAsync("node-1");
        var elsewhere = await AgentCertificates.OpenAsync(
            new AuthorityLease(_store), "node-2", IPAddress.Parse("192.0.2.1"), Times, _time, new CallbackLogger(Assert.Fail), CancellationToken.None);

        Assert.False(await TestPeer.ConnectsAsync(one, elsewhere));
    }

    [Fact]
    public async Task A_certificate_is_renewed_before_it_expires()
    {
        var idle = await OpenAsync("node-1");
        var agent = await OpenAsync("node-2");

        for (var passed = TimeSpan.Zero; passed < Times.Lifetime * 2; passed += Times.RefreshInterval)
        {
            await PassAsync(Times.RefreshInterval, agent);
            Assert.True(agent.ValidUntil - _time.GetUtcNow() >= Times.Lifetime / 2 - Times.RefreshInterval);
        }

        Assert.True(await TestPeer.ConnectsAsync(agent, agent));
        Assert.False(await TestPeer.ConnectsAsync(idle, agent));
    }

    [Fact]
    public async Task A_certificate_is_renewed_during_a_store_outage()
    {
        var record = new AbsentRecord(new AuthorityLease(_store));
        var troubles = new List<string>();
        var agent = await AgentCertificates.OpenAsync(
            record, "node-1", IPAddress.Loopback, Times, _time, new CallbackLogger(troubles.Add), CancellationToken.None);
        record.IsAway = true;

        for (var passed = TimeSpan.Zero; passed < Times.Lifetime * 2; passed += Times.RefreshInterval)
            await PassAsync(Times.RefreshInterval, agent);

        Assert.True(await TestPeer.ConnectsAsync(agent, agent));
        Assert.Single(troubles);
    }

    [Fact]
    public async Task Any_two_agents_can_connect_during_a_CA_rotation()
    {
        var agents = new[] { await OpenAsync("node-1"), await OpenAsync("node-2") };
        var first = agents[0].Current.Trusted.Single().Thumbprint;

        await agents[0].RotateAuthorityAsync(CancellationToken.None);
        await agents[1].RotateAuthorityAsync(CancellationToken.None);
        var most = agents.Max(a => a.TrustedAuthorities);
        for (var round = 0; round * Times.RefreshInterval < Times.Lifetime * 2; round++)
        {
            Assert.True(await TestPeer.ConnectsAsync(agents[0], agents[1]), $"in round {round}");
            Assert.True(await TestPeer.ConnectsAsync(agents[1], agents[0]), $"in round {round}");
            // One of them misses every other reading.
            await PassAsync(Times.RefreshInterval, round % 2 == 0 ? agents : agents[..1]);
        }

        Assert.Equal(2, most);
        Assert.NotEqual(first, Assert.Single(agents.Select(a => a.Current.Trusted.Single().Thumbprint).Distinct()));
    }

    [Fact]
    public async Task A_running_agent_renews_its_certificate_automatically()
    {
        var agent = await OpenAsync("node-1");
        var before = agent.ValidUntil;
        using var stop = new CancellationTokenSource();
        var running = agent.RunAsync(stop.Token);

        _time.Advance(Times.Lifetime);
        await Wait.UntilAsync(() => agent.ValidUntil > before, () => "the certificate is renewed");

        await stop.CancelAsync();
        await running;
    }

    [Fact]
    public void A_CA_is_rotated_before_it_expires()
    {
        var now = _time.GetUtcNow();
        var authority = ClusterAuthority.Create(now);
        var first = authority.Trusted[0].Thumbprint;

        for (var day = 0; day < 3650; day += 30)
            authority = ClusterAuthority.Decode(authority.Maintain(now.AddDays(day), Times).Encode());

        Assert.NotEqual(first, Assert.Single(authority.Trusted).Thumbprint);
    }

    [Theory]
    [InlineData("")]
    [InlineData("{}")]
    [InlineData("""{"keys":[]}""")]
    [InlineData("""{"keys":[{"certificate":"AAAA","key":"AAAA","signsFrom":"2031-05-06T07:08:09Z"}]}""")]
    public async Task An_invalid_CA_record_is_not_overwritten(string content)
    {
        var record = new AuthorityLease(_store);
        Assert.True(await record.TryWriteAsync(System.Text.Encoding.UTF8.GetBytes(content), 0, CancellationToken.None));

        await Assert.ThrowsAsync<FormatException>(() => OpenAsync("node-1"));
        Assert.Equal(content, System.Text.Encoding.UTF8.GetString((await record.ReadAsync(CancellationToken.None))!.Value.Span));
    }

    private Task<AgentCertificates> OpenAsync(string node) => TestPeer.CertificatesAsync(_store, _time, node, Times);

    /// <summary>Lets time pass, and the agents do what is due.</summary>
    private async Task PassAsync(TimeSpan time, params AgentCertificates[] agents)
    {
        _time.Advance(time);
        foreach (var agent in agents)
            await agent.RefreshAsync(CancellationToken.None);
    }

    private sealed class AbsentRecord(ISharedRecord record) : ISharedRecord
    {
        public bool IsAway { get; set; }

        public ValueTask<SharedValue?> ReadAsync(CancellationToken cancellationToken) =>
            IsAway ? throw new JournalException("read", "away", isTransient: true) : record.ReadAsync(cancellationToken);

        public ValueTask<bool> TryWriteAsync(ReadOnlyMemory<byte> value, long expectedVersion, CancellationToken cancellationToken) =>
            record.TryWriteAsync(value, expectedVersion, cancellationToken);
    }
}
