using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Messages;
using static Fabric.Policy.Tests.TestCluster;

namespace Fabric.Policy.Tests;

/// <summary>How policies name domains, as NPEP-133 and docs/decisions/0040 define it.</summary>
[Trait("Feature", "domain-names")]
public sealed class DomainRuleTests
{
    private const string Isolation = """{"podSelector": {}, "policyTypes": ["Egress"]}""";

    /// <summary>Without a key, both names hash to <see cref="CollidingHash"/>.</summary>
    private const string Colliding = "n22561.test", OtherColliding = "n38327.test";

    private const uint CollidingHash = 0x96fd_a692;

    private readonly TestCluster _cluster = new TestCluster().Namespace("shop", "team=a").Pod("shop/web", "app=web", "10.244.1.5");

    [Theory]
    [InlineData("example.org", "example.org", true)]
    [InlineData("Example.ORG.", "example.org", true)]
    [InlineData("example.org", "www.example.org", false)]
    [InlineData("*.example.org", "example.org", false)]
    [InlineData("*.example.org", "www.example.org", true)]
    [InlineData("*.example.org", "a.b.example.org", true)]
    [InlineData("*.example.org", "badexample.org", false)]
    [InlineData("*.example.org", "www.example.org.evil.test", false)]
    [InlineData("_sip._tcp.example.org", "_sip._tcp.example.org", true)]
    [InlineData("?*.example.org", "www.example.org", true)]
    [InlineData("?*.example.org", "a.b.example.org", false)]
    [InlineData("?*.example.org", "example.org", false)]
    [InlineData("api-*.example.org", "api-1.example.org", true)]
    [InlineData("api-*.example.org", "api-1.evil.example.org", false)]
    [InlineData("api-?.example.org", "api-12.example.org", false)]
    [InlineData("s3.*.example.org", "s3.eu.example.org", true)]
    [InlineData("s3.*.example.org", "s3.a.b.example.org", false)]
    [InlineData("*.s3-*.example.org", "a.b.s3-eu.example.org", true)]
    [InlineData("*.s3-*.example.org", "s3-eu.example.org", false)]
    [InlineData("*example.org", "example.org", true)]
    [InlineData("*example.org", "www.example.org", false)]
    public void A_first_wildcard_stands_for_whole_labels_and_the_others_stay_within_one(string pattern, string name, bool matches)
    {
        _cluster.Policy(Admin($$"""{"action": "Accept", "to": [{"domainNames": ["{{pattern}}"]}]}, {"action": "Deny", "to": [{"networks": ["0.0.0.0/0"]}]}"""));

        Assert.Equal(matches, Allows(name, "tcp/443"));
        Assert.Equal(matches, new DomainIndex<string>([pattern], text => DomainPattern.Normalize(text, out _)).Find(name).Any());
    }

    [Theory]
    [InlineData("*.example.org", "api-*.example.org", true)]
    [InlineData("*.example.org", "*.a.example.org", true)]
    [InlineData("?*.example.org", "*.example.org", false)]
    [InlineData("a?.example.org", "a*.example.org", false)]
    public void A_pattern_matches_another_only_if_it_matches_all_its_names(string pattern, string other, bool matches) =>
        Assert.Equal(matches, DomainPattern.Matches(pattern, other));

    [Theory]
    [InlineData("org", "at least two labels")]
    [InlineData("*.org", "at least two labels")]
    [InlineData("", "at least two labels")]
    [InlineData("-a.example.org", "at least two labels")]
    [InlineData("*", "must end in a domain")]
    [InlineData("example.*", "must end in a domain")]
    [InlineData("api.*.org", "must end in a domain")]
    [InlineData("?*.org", "must end in a domain")]
    [InlineData("**.example.org", "may not have **")]
    [InlineData("bücher.example", "xn--")]
    [InlineData("192.0.2.1", "by its CIDR")]
    [InlineData("https://example.org", "must be NAME, NAME:PORT")]
    [InlineData("example.org:0", "must be NAME, NAME:PORT")]
    [InlineData("example.org:90-80", "must be NAME, NAME:PORT")]
    [InlineData("example.org:53/icmp", "must be NAME, NAME:PORT")]
    public void An_invalid_entry_is_named_with_its_remedy_and_the_others_hold(string entry, string remedy)
    {
        var policy = Annotated($"{(entry.Length == 0 ? ":443" : entry)}, good.test");

        Assert.Contains(remedy, Assert.Single(policy.Problems).Message, StringComparison.Ordinal);
        Assert.Equal(["good.test"], policy.Rules.SelectMany(rule => rule.Peers!.Domains));
    }

    [Theory]
    [InlineData("Admin", "Deny")]
    [InlineData("Admin", "Pass")]
    [InlineData("Baseline", "Accept")]
    public void Only_a_rule_that_accepts_in_the_tier_Admin_may_have_names(string tier, string action)
    {
        _cluster.Flawed(ClusterPolicy("p", $$"""
            {"tier": "{{tier}}", "priority": 1, "subject": {"namespaces": {} }, "egress": [{"action": "{{action}}", "to": [{"domainNames": ["a.test"]}]}]}
            """), "spec.egress[0].to[0].domainNames");

        Assert.Empty(_cluster.Settle().State.Rules);
    }

    [Fact]
    public void A_named_port_allows_no_name()
    {
        _cluster.Flawed(Admin("""{"action": "Accept", "to": [{"domainNames": ["a.test"]}], "protocols": [{"destinationNamedPort": "https"}]}"""),
            "spec.egress[0].protocols");

        Assert.Empty(_cluster.Settle().State.Rules);
    }

    [Fact]
    public void The_annotation_allows_each_name_on_its_own_ports()
    {
        _cluster.Policy(Annotated("a.test:443,a.test:8000-8010/TCP\n  *.b.test:123/udp c.test"));

        Assert.All([("a.test", "tcp/443"), ("a.test", "tcp/8005"), ("x.b.test", "udp/123"), ("c.test", "sctp/1")], c => Assert.True(Allows(c.Item1, c.Item2)));
        Assert.All([("a.test", "udp/443"), ("x.b.test", "tcp/443"), ("d.test", "tcp/443")], c => Assert.False(Allows(c.Item1, c.Item2)));
    }

    [Fact]
    public void The_annotation_needs_the_policy_type_Egress() =>
        Assert.Equal("spec.policyTypes", Assert.Single(Annotated("a.test", """{"podSelector": {}}""").Problems).Field);

    [Fact]
    public void Names_beyond_the_limit_are_refused()
    {
        var policy = Annotated(string.Join(',', Enumerable.Range(0, 10_000).Select(number => $"n{number}.test")));

        Assert.Equal(1000, policy.Rules.Length);
        Assert.Contains("at most 1000", policy.Problems[0].Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("# old.test:443\na.test", 0)]
    [InlineData("a.test:443  # see wiki.test, old.test\r\n#old.test", 0)]
    [InlineData("// old.test, older.test\na.test", 1)]
    [InlineData("; old.test\na.test", 1)]
    [InlineData("a.test, b.test#443 wiki.test", 1)]
    [InlineData("b.test 443 a.test", 1)]
    [InlineData("b.test, 443, a.test", 1)]
    [InlineData("b.test :443, a.test", 1)]
    [InlineData("b.test\n  tcp/443\na.test", 1)]
    [InlineData("b.test:53 udp, a.test", 1)]
    [InlineData("b.test port 443, a.test", 2)]
    [InlineData("a.test:443,8443", 1)]
    [InlineData("a.test localhost", 1)]
    public void A_comment_or_a_detached_port_allows_nothing(string annotation, int problems)
    {
        var policy = Annotated(annotation);

        Assert.Equal(["a.test"], policy.Rules.SelectMany(rule => rule.Peers!.Domains));
        Assert.Equal(problems, policy.Problems.Length);
    }

    [Fact]
    public void A_name_keeps_its_label_while_any_rule_has_it()
    {
        var label = LabelOf(_cluster.Policy(Annotated("a.test")), "a.test");

        _cluster.Policy(Admin("""{"action": "Accept", "to": [{"domainNames": ["a.test", "b.test"]}]}""")).Settle();
        _cluster.Policy(Annotated("c.test")).Settle();
        _cluster.Policy(Admin("""{"action": "Deny", "to": [{"networks": ["10.0.0.0/8"]}]}, {"action": "Accept", "to": [{"domainNames": ["a.test"]}]}"""));

        Assert.Equal(label, LabelOf(_cluster, "a.test"));
        Assert.NotEqual(label, LabelOf(_cluster, "c.test"));
    }

    [Theory]
    [InlineData("at once")]
    [InlineData("beside it")]
    [InlineData("in its place")]
    public void A_name_does_not_get_the_label_of_another_with_the_same_hash(string added)
    {
        _cluster.Policy(Annotated(added == "at once" ? $"{Colliding}, {OtherColliding}" : Colliding));
        var label = LabelOf(_cluster, Colliding);

        _cluster.Policy(Annotated(added == "in its place" ? OtherColliding : $"{Colliding}, {OtherColliding}"));

        Assert.Equal(CollidingHash, label);
        Assert.InRange(LabelOf(_cluster, OtherColliding), 1u << 31, uint.MaxValue);
        Assert.NotEqual(label, LabelOf(_cluster, OtherColliding));
        Assert.All(_cluster.State.Rules.Values.Where(rule => rule.Domain == Colliding), rule => Assert.Equal(label, rule.DomainLabel));
    }

    [Fact]
    public void Journalled_names_that_share_a_label_both_lose_it_and_others_keep_theirs()
    {
        var state = _cluster.Policy(Annotated($"{Colliding}, {OtherColliding}, a.test")).Settle().State;
        var earlier = state with
        {
            Rules = state.Rules.ToImmutableSortedDictionary(r => r.Key, r => r.Value with { DomainLabel = r.Value.Domain == "a.test" ? 7 : CollidingHash }),
        };

        var labels = earlier.Apply(2, _cluster.Policies.ChangeFrom(earlier, "a test")).Rules.Values.ToDictionary(r => r.Domain!, r => r.DomainLabel);

        Assert.Equal(7u, labels["a.test"]);
        Assert.Distinct([CollidingHash, .. labels.Values]);
    }

    [Fact]
    public void An_audited_policy_enforces_no_name_and_marks_the_pod()
    {
        var pod = _cluster.Policy(Annotated("a.test") with { IsAudited = true }).Settle().State.Pods["shop/web"];

        Assert.True(pod is { HasAuditedDomains: true, Rules.IsEmpty: true, IsEgressIsolated: false });
    }

    private static uint LabelOf(TestCluster cluster, string name) => cluster.Settle().State.Rules.Values.Single(rule => rule.Domain == name).DomainLabel;

    private static PolicyDefinition Admin(string rules) =>
        ClusterPolicy("p", $$"""{"tier": "Admin", "priority": 1, "subject": {"namespaces": {} }, "egress": [{{rules}}]}""");

    private static PolicyDefinition Annotated(string domains, string spec = Isolation) => PolicyReader.Read(new NetworkPolicyObject(
        new ObjectMeta("web", "shop") { Annotations = Labels("").Add(PolicyReader.EgressDomains, domains) }, JsonElement.Parse(spec)));

    private bool Allows(string name, string port) => PortRange.Parse(port) is var to
        && new PolicyEvaluator(_cluster.Settle().State) { NamesOf = _ => [name] }
        .Evaluate(_cluster.State.Pods["shop/web"], PolicyDirection.Egress, new(IpAddress.Parse("10.244.1.5"), IpAddress.Parse("192.0.2.1"), to.Protocol, to.First))
        .IsAllowed;
}
