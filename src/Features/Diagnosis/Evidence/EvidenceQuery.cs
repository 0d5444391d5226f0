using System.Collections.Immutable;
using System.Globalization;
using Fabric.FlowRecords;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A time range and filters for one node's recorded pods, connection attempts, faults or Services.</summary>
/// <param name="Until">Null for an open-ended range.</param>
public sealed record EvidenceQuery(DateTimeOffset Since, DateTimeOffset? Until)
{
    public static ImmutableArray<string> Parameters { get; } = ["since", "until", "namespace", "name", "address", "port", "failed"];

    /// <summary>The namespaces of the pods or the Service; empty for all.</summary>
    public ImmutableArray<string> Namespaces { get; init; } = [];

    /// <summary>A Service's name or a domain name. A query without name, address and port selects the cluster's DNS Service.</summary>
    public string? Name { get; init; }

    /// <summary>Filters by client addresses for attempts, or by a Service's addresses. Empty for all.</summary>
    public ImmutableArray<IpAddress> Addresses { get; init; } = [];

    /// <summary>A Service's port or, without an address, its node port.</summary>
    public ushort? Port { get; init; }

    public bool OnlyFailed { get; init; }

    /// <exception cref="TrafficFilterException">A value is invalid.</exception>
    public static EvidenceQuery Parse(Func<string, string?> valueOf, DateTimeOffset now)
    {
        var common = TrafficQuery.Parse(name => name is "since" or "until" or "failed" ? valueOf(name) : null, now);
        return new EvidenceQuery(common.Since, common.Until)
        {
            Namespaces = [.. valueOf("namespace")?.Split(',') ?? []],
            Name = valueOf("name"),
            Addresses = [.. (valueOf("address")?.Split(',') ?? []).Select(text => Read<IpAddress>("address", text, "an IP address"))],
            Port = valueOf("port") is { } port ? Read<ushort>("port", port, "a port number") : null,
            OnlyFailed = common.Filter.OnlyFailed,
        };

        static T Read<T>(string name, string text, string expected)
            where T : IParsable<T> =>
            T.TryParse(text, CultureInfo.InvariantCulture, out var value) ? value : throw new TrafficFilterException(name, text, expected);
    }

    public string ToQueryString()
    {
        string?[] values =
        [
            Rfc3339TimeConverter.Text(Since), Until is { } until ? Rfc3339TimeConverter.Text(until) : null, string.Join(',', Namespaces), Name,
            string.Join(',', Addresses), $"{Port}", OnlyFailed ? "true" : null,
        ];
        return string.Join('&', Parameters.Zip(values).Where(p => p.Second is { Length: > 0 }).Select(p => $"{p.First}={Uri.EscapeDataString(p.Second!)}"));
    }
}
