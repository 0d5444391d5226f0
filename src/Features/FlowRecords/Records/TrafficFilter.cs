using System.Collections.Immutable;
using System.Globalization;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary>Selects flows. All given conditions must hold; a name may match either end.</summary>
public sealed record TrafficFilter
{
    public static TrafficFilter All { get; } = new();

    /// <summary>The conditions' names in URLs and on the command line.</summary>
    public static ImmutableArray<string> Parameters { get; } = ["namespace", "pod", "service", "address", "port", "proto", "verdict", "domain", "failed"];

    public string? Namespace { get; init; }

    /// <summary>A pod or a workload: <c>NAME</c> or <c>NAMESPACE/NAME</c>.</summary>
    public string? Pod { get; init; }

    /// <summary><c>NAME</c> or <c>NAMESPACE/NAME</c>.</summary>
    public string? Service { get; init; }

    public Cidr? Address { get; init; }

    /// <summary>The port of the target or of the Service.</summary>
    public ushort? Port { get; init; }

    public string? Protocol { get; init; }

    public TrafficVerdict? Verdict { get; init; }

    /// <summary>A <see cref="DomainPattern"/> for the target's names.</summary>
    public string? Domain { get; init; }

    /// <summary>Selects the records with denied or failed attempts.</summary>
    public bool OnlyFailed { get; init; }

    /// <param name="valueOf">Gives the value of one of <see cref="Parameters"/>; null or empty if it is not set.</param>
    /// <exception cref="TrafficFilterException">A value is invalid.</exception>
    public static TrafficFilter Parse(Func<string, string?> valueOf)
    {
        return new TrafficFilter
        {
            Namespace = Text("namespace"),
            Pod = Text("pod"),
            Service = Text("service"),
            OnlyFailed = Text("failed") switch { null or "false" => false, "true" => true, _ => throw Invalid("failed", "true or false") },
            Address = Text("address") is not { } address ? null
                : IpAddress.TryParse(address, null, out var ip) ? new Cidr(ip, ip.Width)
                : Cidr.TryParse(address, null, out var cidr) ? cidr : throw Invalid("address", "an IP address or a CIDR"),
            Port = Text("port") is not { } port ? null
                : ushort.TryParse(port, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0 ? number
                : throw Invalid("port", "a number from 1 to 65535"),
            Protocol = Text("proto")?.ToLowerInvariant() switch
            {
                null => null,
                ("tcp" or "udp" or "sctp" or "icmp") and var protocol => protocol,
                _ => throw Invalid("proto", "tcp, udp, sctp or icmp"),
            },
            Verdict = Text("verdict")?.ToLowerInvariant() switch
            {
                null => null,
                // The alternative names are Hubble's.
                "allowed" or "forwarded" => TrafficVerdict.Allowed,
                "denied" or "dropped" => TrafficVerdict.Denied,
                "audit" => TrafficVerdict.Audit,
                _ => throw Invalid("verdict", "allowed, denied or audit"),
            },
            Domain = Text("domain") is not { } domain ? null
                : DomainPattern.Normalize(domain, out var problem) is var pattern && problem is null ? pattern
                : throw Invalid("domain", "a domain name, such as api.example.org or '*.example.org'"),
        };

        string? Text(string name) => valueOf(name)?.Trim() is { Length: > 0 } text ? text : null;

        TrafficFilterException Invalid(string name, string expected) => new(name, Text(name)!, expected);
    }

    public IEnumerable<(string Name, string Value)> ToParameters() =>
        Parameters.Zip([Namespace, Pod, Service, Address?.ToString(), Port?.ToString(CultureInfo.InvariantCulture), Protocol,
            Verdict is { } verdict ? EnumNames.Of(verdict) : null, Domain, OnlyFailed ? "true" : null])
        .Where(p => p.Second is not null).Select(p => (p.First, p.Second!));

    public bool Matches(TrafficRecord record) => Matches(record.Flow) && (!OnlyFailed || record.HasFailed);

    public bool Matches(TrafficFlow flow) => Matches(flow, isPartial: false);

    /// <summary>Whether one node's record can belong to a matching flow. The other node may know the Service, the verdict or a pod's name.</summary>
    public bool MayMatch(TrafficFlow flow) => Matches(flow, flow.Source.Node != flow.Target.Node && flow.Source.Node is not null && flow.Target.Node is not null
        || flow.TranslatedSource is not null);

    private bool Matches(TrafficFlow flow, bool isPartial)
    {
        var mayBeNamed = isPartial && (flow.Source.IsUnnamed || flow.Target.IsUnnamed);
        var mayHaveService = isPartial && flow.Service is null;
        var mayBeMasqueraded = isPartial && flow.Source.Kind == TrafficEndKind.Node;
        return (Protocol is null || Protocol == flow.ProtocolName)
            && (Verdict is null || Verdict == flow.Verdict || isPartial)
            && (Domain is null || flow.Target.Domains.Any(name => DomainPattern.Matches(Domain, name)) || isPartial && flow.Target.Domain is null)
            && (Port is null || Port == flow.Port || Port == flow.Service?.Port || mayHaveService)
            && (Service is null || MatchesName(Service, flow.Service?.Name) || mayHaveService)
            && (Address is not { } block || HasAddress(flow, block) || mayHaveService)
            && (mayBeNamed || mayBeMasqueraded || MatchesPod(flow.Source) || MatchesPod(flow.Target));
    }

    private bool MatchesPod(TrafficEnd end) => (Namespace is null || Namespace == end.Namespace)
        && (Pod is null || end.Pod is not null && (MatchesName(Pod, end.ToString()) || MatchesName(Pod, end.WorkloadName)));

    private static bool HasAddress(TrafficFlow flow, Cidr block) => block.Contains(flow.Source.Address) || block.Contains(flow.Target.Address)
        || flow.Service?.Address is { } service && block.Contains(service) || flow.OutboundSource is { } outbound && block.Contains(outbound);

    private static bool MatchesName(string filter, string? name) =>
        name is not null && (filter == name || name.AsSpan(name.IndexOf('/', StringComparison.Ordinal) + 1).SequenceEqual(filter));
}

/// <summary>Thrown when a parameter of a query for flow records has an invalid value.</summary>
public sealed class TrafficFilterException(string parameter, string value, string expected) : Exception($"{parameter} '{value}' must be {expected}")
{
    public string Parameter { get; } = parameter;

    public string Value { get; } = value;
}
