using System.Globalization;
using System.Text.Json.Serialization;
using Fabric.DomainNames;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary>The fields that the connections of one flow record share: everything except the source port. Its JSON is a storage format.</summary>
/// <param name="Target">For a connection to a Service, the endpoint.</param>
/// <param name="Protocol">The IP protocol's number.</param>
/// <param name="Port">The target's port; 0 for a protocol without ports.</param>
public sealed record TrafficFlow(TrafficEnd Source, TrafficEnd Target, byte Protocol, ushort Port)
{
    /// <summary>The limit of domain names per flow. Thousands of names may share an address.</summary>
    private const int MaxDomains = 32;

    /// <summary>The target's virtual network; null for the default network.</summary>
    public NetworkName? Network { get; init; }

    public TrafficService? Service { get; init; }

    /// <summary>Set in the records of DNS errors. Their target is the resolver as the pod addressed it, and they count no connections.</summary>
    public FailedLookup? Lookup { get; init; }

    /// <summary>The source address that the endpoint sees, if that is not the client's own.</summary>
    /// <remarks>A node's own connections to Services have one. So have the clients that an earlier release masqueraded.</remarks>
    public IpAddress? TranslatedSource { get; init; }

    /// <summary>Whether another node relayed the client to this one. It is known only until the record is stored.</summary>
    [JsonIgnore]
    public bool IsRelayed { get; init; }

    /// <summary>The egress IP with which the connection leaves the cluster; null if it has none.</summary>
    [JsonPropertyName(OutboundSourceName.Json)]
    public IpAddress? OutboundSource { get; init; }

    /// <summary>The result of the source's policies; null if none selects it.</summary>
    public TrafficDecision? Egress { get; init; }

    /// <summary>The result of the target's policies; null if none selects it.</summary>
    public TrafficDecision? Ingress { get; init; }

    public TrafficVerdict Verdict => EffectiveDecision?.Verdict ?? TrafficVerdict.Allowed;

    /// <summary>The stricter of the two results; the target's if they are equal.</summary>
    [JsonIgnore]
    public TrafficDecision? EffectiveDecision => Ingress is null || Egress?.Verdict > Ingress.Verdict ? Egress : Ingress;

    /// <summary>False if no endpoint was chosen for a connection to a Service. <see cref="Target"/> then has the Service's own address.</summary>
    [JsonIgnore]
    public bool HasEndpoint => Service?.Address != Target.Address || Service.Port != Port;

    /// <summary>Whether policies don't apply: from a node to itself or its own pods, and from a pod to itself.</summary>
    [JsonIgnore]
    public bool IsPolicyExempt => Source.Address == Target.Address || Source.Node == Target.Node && Source.Kind != TrafficEndKind.Pod;

    /// <summary><c>tcp</c>, <c>icmp</c>, or the number of an uncommon protocol.</summary>
    [JsonIgnore]
    public string ProtocolName => Protocol switch
    {
        PortRange.Tcp => "tcp",
        PortRange.Udp => "udp",
        PortRange.Sctp => "sctp",
        1 or 58 => "icmp",
        _ => Protocol.ToString(CultureInfo.InvariantCulture),
    };

    /// <summary><c>tcp/5432</c>, or <c>icmp</c>.</summary>
    [JsonIgnore]
    public string PortName => Port == 0 ? ProtocolName : string.Create(CultureInfo.InvariantCulture, $"{ProtocolName}/{Port}");

    /// <summary>The address that the source connected to.</summary>
    [JsonIgnore]
    public IpAddress RequestedAddress => Service?.Address ?? Target.Address;

    /// <summary>Sets the target's domain names from the source's DNS answers that contain <see cref="RequestedAddress"/>.</summary>
    /// <param name="others">The most recent first.</param>
    public TrafficFlow WithDomainNames(DnsAnswer first, IEnumerable<DnsAnswer> others)
    {
        var additional = others.Take(MaxDomains - 1).OrderBy(answer => answer.Name, StringComparer.Ordinal).ToArray();
        var aliases = additional.Prepend(first).SelectMany(answer => answer.Aliases).Distinct();
        return this with
            { Target = Target with { Domain = first.Name, OtherDomains = Join(additional.Select(answer => answer.Name)), Aliases = Join(aliases) } };

        static string? Join(IEnumerable<string> names) => string.Join(',', names) is { Length: > 0 } text ? text : null;
    }
}

/// <summary>The Service that the client connected to.</summary>
/// <param name="Name"><c>namespace/name</c>; null if the node did not know it.</param>
/// <param name="Address">Null if the datapath no longer had it: for denied connections, and for a client that dials several of them.</param>
public sealed record TrafficService([property: Redact(Sensitive.Service)] string? Name, IpAddress? Address, ushort Port)
{
    public override string ToString() => Name ?? $"{Address}";
}

/// <summary>The result of one pod's policies.</summary>
/// <param name="Policy">The policy of the deciding rule, or the policies that isolate the pod, separated by commas.</param>
/// <param name="Rule">The rule's position in its policy, such as <c>ingress[0]</c>; null if no rule matched.</param>
public sealed record TrafficDecision(TrafficVerdict Verdict, string Reason, string? Policy = null, string? Rule = null);

/// <summary>In the order of strictness.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<TrafficVerdict>))]
public enum TrafficVerdict
{
    [JsonStringEnumMemberName("allowed")]
    Allowed,

    /// <summary>The connection passed, but a policy in audit mode would have denied it.</summary>
    [JsonStringEnumMemberName("audit")]
    Audit,

    [JsonStringEnumMemberName("denied")]
    Denied,
}

/// <summary>The name of <see cref="TrafficFlow.OutboundSource"/> in each output format.</summary>
public static class OutboundSourceName
{
    public const string Json = "egressIp", Column = "EGRESS IP", Otlp = "flow.egress_ip";
}
