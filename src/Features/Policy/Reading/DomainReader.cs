using System.Collections.Immutable;
using System.Globalization;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Reads the domain names of one policy. An invalid name allows nothing.</summary>
internal sealed class DomainReader(ProblemList problems)
{
    /// <summary>The limit per policy, because each name adds a conjunction to its pods' flows. The API's own limit is 25 names per list.</summary>
    public const int MaxNames = 1000;

    private const string Field = $"metadata.annotations[{PolicyReader.EgressDomains}]";

    private const string TooManyNames = "a policy may have at most 1000 domain names: use wildcards, or split the policy";

    private int _count;

    /// <summary>Reads <c>domainNames</c> of a ClusterNetworkPolicy.</summary>
    public IEnumerable<string> Read(ObjectField list) => (list.Items(MaxNames) ?? []).Select(ReadName).OfType<string>();

    /// <returns>Null if it is invalid.</returns>
    public string? ReadName(ObjectField field)
    {
        if (field.Text("a domain name") is not { } text)
            return null;
        var pattern = Normalize(text, out var problem);
        if (problem is not null)
            field.AddError($"{problem}; it matches nothing");
        return problem is null ? pattern : null;
    }

    /// <summary>Adds the rules of <see cref="PolicyReader.EgressDomains"/> to a NetworkPolicy: one for each name, with all its ports.</summary>
    public PolicyDefinition AddAnnotationRules(PolicyDefinition policy, string annotation)
    {
        if (!policy.IsolatesEgress)
        {
            problems.Add(new PolicyProblem("spec.policyTypes", policy.IsolatesIngress ? "[Ingress]" : "",
                $"must include Egress, or the annotation {PolicyReader.EgressDomains} has no effect"));
            return policy;
        }

        var entries = new List<(string Pattern, PortRange? Ports)>();
        foreach (var (entry, syntaxProblem) in DomainAnnotation.Split(annotation))
        {
            var parsed = ReadEntry(entry, out var problem);
            if ((syntaxProblem ?? problem) is { } fault)
                problems.Add(new PolicyProblem(Field, entry[..Math.Min(entry.Length, 100)], $"{fault}; it matches nothing"));
            else
                entries.Add(parsed);
        }

        return policy with { Rules = policy.Rules.AddRange(entries.GroupBy(e => e.Pattern, e => e.Ports).Select(RuleOf)) };

        static RuleDefinition RuleOf(IGrouping<string, PortRange?> name) => new("egress-domains", PolicyDirection.Egress, 0, PolicyAction.Accept,
            new RulePeers([], []) { Domains = [name.Key] }, name.Contains(null) ? null : new RulePorts(PortSets.Union([.. name.OfType<PortRange>()]), []));
    }

    /// <summary><c>NAME[:PORT[-PORT][/PROTOCOL]]</c></summary>
    private (string Pattern, PortRange? Ports) ReadEntry(string entry, out string? problem)
    {
        var parts = entry.Split(':', 2);
        var (pattern, ports) = (Normalize(parts[0], out problem), parts is [_, var text] ? ReadPorts(text) : null);
        if (parts.Length > 1 && ports is null)
            problem = "must be NAME, NAME:PORT or NAME:FIRST-LAST, with /udp or /sctp after the port unless it is TCP";
        return (pattern, ports);
    }

    private static PortRange? ReadPorts(string text)
    {
        var parts = text.Split('/', 2);
        byte? protocol = (parts is [_, var name] ? name.ToUpperInvariant() : "TCP") switch
        {
            "TCP" => PortRange.Tcp,
            "UDP" => PortRange.Udp,
            "SCTP" => PortRange.Sctp,
            _ => null,
        };
        ImmutableArray<ushort> bounds =
            [.. parts[0].Split('-', 2).Select(end => ushort.TryParse(end, NumberStyles.None, CultureInfo.InvariantCulture, out var port) ? port : default)];
        return protocol is { } number && bounds[0] > 0 && bounds[0] <= bounds[^1] ? new PortRange(number, bounds[0], bounds[^1]) : null;
    }

    private string Normalize(string text, out string? problem)
    {
        var pattern = DomainPattern.Normalize(text, out problem);
        problem ??= ++_count > MaxNames ? TooManyNames : null;
        return pattern;
    }
}
