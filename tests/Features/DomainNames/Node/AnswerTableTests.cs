using Fabric.DomainNames;
using Fabric.DomainNames.Agent;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;

namespace Fabric.Node.Tests.DomainNames;

/// <summary>One pod's answers: expiry, limits, and what reaches the journal. A rule allows <c>*.allowed.test</c>.</summary>
[Trait("Feature", "domain-names")]
public sealed class AnswerTableTests
{
    private static readonly DateTimeOffset s_start = DateTimeOffset.UnixEpoch;

    private readonly List<string> _reported = [];
    private readonly AnswerTable _table;

    public AnswerTableTests()
    {
        var policies = PolicyState.Empty.Apply(1, new PoliciesChanged("a test", [], [], [], [], [new("shop", "web", null, false, false, true, [new(1)])], []));
        var rule = new PolicyRule(1, new("NetworkPolicy", "shop", "web"), "egress-domains", PolicyDirection.Egress, PolicyTier.NetworkPolicy, 0,
            PolicyAction.Accept, null, [], null) { Domain = "*.allowed.test" };
        _table = new AnswerTable(maxNames: 3, maxAddresses: 4, (answer, change) => _reported.Add($"{change} {answer.Address.Bits} {answer.Status}"))
        {
            Clauses = DomainClauses.ForPod(new PodRef("shop", "web", ""), policies,
                new Dictionary<uint, DomainClause> { [1] = new(rule, 90, 1, new ConjunctionAction(1, 2, 2)) }),
        };
    }

    [Fact]
    public void Renewals_are_reported_once_in_a_lifetime_and_the_last_one_expires()
    {
        for (var second = 0; second < 100; second++)
        {
            Add("a.allowed.test", 1, at: second, ttl: 60);
            Expire(second);
        }

        Expire(158);
        Assert.Equal(["Set 1 Valid", "Set 1 Valid", "Set 1 Valid"], _reported);
        Expire(159);
        Assert.Equal("Set 1 Expired", _reported[^1]);
        Expire(159 + 86_400);
        Assert.Equal(("Forgotten 1 Expired", 0), (_reported[^1], _table.Count));
    }

    [Fact]
    public void A_clock_step_forgets_no_answer_that_may_be_in_use()
    {
        Add("a.allowed.test", 1, at: 0, ttl: 60);
        Add("b.allowed.test", 2, at: 0, ttl: 600);
        Expire(60);
        _table.SetConnected(new HashSet<IpAddress> { IpAddress.V4(1) }, s_start.AddSeconds(61));

        Expire(30 * 86_400);

        Assert.Equal([DnsAnswerStatus.Expired, DnsAnswerStatus.Expired], _table.All.Select(answer => answer.Status));
    }

    [Fact]
    public void A_shorter_TTL_never_shortens_an_answer_and_a_longer_one_is_reported_at_once()
    {
        Add("a.allowed.test", 1, ttl: 5);
        Add("a.allowed.test", 1, at: 1, ttl: 300);
        Add("a.allowed.test", 1, at: 2, ttl: 0);
        Expire(300);

        Assert.Equal(["Set 1 Valid", "Set 1 Valid"], _reported);
        Assert.Equal(1, _table.AllowedCount);
    }

    [Fact]
    public void At_the_limit_expired_answers_go_first_then_unmatched_ones_then_the_least_recently_answered()
    {
        Add("a.allowed.test", 1);
        Add("a.allowed.test", 2);
        Add("other.test", 3);
        Add("a.allowed.test", 4, ttl: 1);
        Expire(1);
        Add("a.allowed.test", 1, at: 1);

        foreach (var number in (uint[])[5, 6, 7])
            Add("a.allowed.test", number, at: 2);

        Assert.Equal(["Forgotten 4 Expired", "EvictedByAddresses 3 Valid", "EvictedByAddresses 2 Valid"], _reported.Where(r => r[0] != 'S'));
    }

    [Fact]
    public void Names_have_a_limit_of_their_own()
    {
        foreach (var number in (uint[])[1, 2, 3, 4])
            Add($"n{number}.allowed.test", number);

        Assert.Equal(["EvictedByNames 1 Valid"], _reported.Where(r => r[0] != 'S'));
    }

    [Fact]
    public void Unmatched_and_untrusted_answers_displace_no_allowed_address()
    {
        foreach (var number in (uint[])[1, 2, 3, 4])
            Add("a.allowed.test", number);

        Add("other.test", 5);
        Add("a.allowed.test", 1, status: DnsAnswerStatus.Untrusted);

        Assert.Equal((4, 4, 4), (_table.Count, _table.AllowedCount, _reported.Count));
    }

    [Fact]
    public void An_expired_answer_is_kept_until_a_day_after_its_last_connection()
    {
        Add("a.allowed.test", 1);
        Expire(60);
        _table.SetConnected(new HashSet<IpAddress> { IpAddress.V4(1) }, s_start.AddSeconds(80_000));
        _table.SetConnected(new HashSet<IpAddress>(), s_start.AddSeconds(80_060));

        Expire(80_000 + 86_399);
        Assert.Single(_table.ClausesOf(IpAddress.V4(1), DnsAnswerStatus.Expired));
        Expire(80_000 + 86_400);
        Assert.Equal(0, _table.Count);
    }

    [Fact]
    public void Of_the_expired_answers_only_the_newest_and_those_with_connections_keep_their_clauses()
    {
        var table = new AnswerTable(maxNames: 1, maxAddresses: 1000, (_, _) => { }) { Clauses = _table.Clauses };
        var addresses = Enumerable.Range(1, 1000).Select(number => IpAddress.V4((uint)number)).ToArray();
        foreach (var address in addresses)
            table.Add(new DnsAnswer("a.allowed.test", [], address, IpAddress.V4(53), s_start, 0, s_start, DnsAnswerStatus.Valid));
        table.Expire(s_start, limit: 1000);
        Assert.True(table.HasManyExpired);

        table.SetConnected(new HashSet<IpAddress> { addresses[7] }, s_start.AddSeconds(1));

        Assert.Equal([addresses[7], .. addresses[^AnswerTable.MaxUnconfirmed..]], addresses.Where(a => table.ClausesOf(a, DnsAnswerStatus.Expired).Any()));
    }

    private void Add(string name, uint address, int at = 0, int ttl = 60, DnsAnswerStatus status = DnsAnswerStatus.Valid) =>
        _table.Add(new DnsAnswer(name, [], IpAddress.V4(address), IpAddress.V4(53), s_start.AddSeconds(at), ttl, s_start.AddSeconds(at + ttl), status));

    private void Expire(int at) => _table.Expire(s_start.AddSeconds(at), limit: 100);
}
