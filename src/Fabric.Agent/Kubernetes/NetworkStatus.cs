using System.Text.Json;
using System.Text.Json.Nodes;
using Fabric.Agent.CniSpec;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Agent.Kubernetes;

/// <summary>
/// The pod annotation in which tools look for a pod's interfaces (Kubernetes Network Custom Resource Definition De-facto Standard, version 1.3). Multus
/// writes it where Multus runs.
/// </summary>
internal static class NetworkStatus
{
    /// <summary>The annotation's text for a pod whose secondary interfaces Fabric has created.</summary>
    /// <param name="current">The annotation's current value; null if it is missing.</param>
    /// <returns>Null if no write is needed: the annotation is up to date, or another program has written it.</returns>
    public static string? Of(string? current, PortState primary, IReadOnlyCollection<PortState> secondaries)
    {
        // If Fabric does not provide the pod's primary interface, Multus has called it and owns the annotation.
        if (primary.Request!.Attachment.IfName.Value != PodAnnotations.PrimaryInterface || current is not null && !ListsAll(current, [primary, .. secondaries]))
            return null;
        var text = new JsonArray([Entry(primary, isDefault: true), .. secondaries.Select(p => Entry(p, isDefault: false))]).ToJsonString();
        return text == current ? null : text;
    }

    /// <summary>Whether the annotation lists all these interfaces. If not, Multus wrote it: Multus lists only the interfaces that it requested.</summary>
    private static bool ListsAll(string text, IEnumerable<PortState> ports)
    {
        try
        {
            using var json = JsonDocument.Parse(text);
            var names = json.RootElement.EnumerateArray().Select(e => e.TryGetProperty("interface", out var name) ? name.GetString() : null).ToHashSet();
            return ports.All(p => names.Contains(p.Request!.Attachment.IfName.Value));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException)
        {
            return false;
        }
    }

    private static JsonObject Entry(PortState port, bool isDefault)
    {
        var request = port.Request!;
        var dns = request.Delegated?.Dns ?? CniDns.Empty;
        return new JsonObject
        {
            ["name"] = (request.Virtual?.Network ?? request.Network).Value,
            ["interface"] = request.Attachment.IfName.Value,
            ["ips"] = new JsonArray([.. port.Addresses.Select(a => JsonValue.Create(a.Address.ToString()))]),
            ["mac"] = request.Mac.ToString(),
            ["mtu"] = request.MtuBytes,
            ["default"] = isDefault,
            ["dns"] = new JsonObject(Members(dns)),
        };
    }

    private static IEnumerable<KeyValuePair<string, JsonNode?>> Members(CniDns dns)
    {
        if (dns.Domain.Length > 0)
            yield return new("domain", dns.Domain);
        foreach (var (name, list) in new[] { ("nameservers", dns.Nameservers), ("search", dns.Search), ("options", dns.Options) })
        {
            if (!list.IsEmpty)
                yield return new(name, new JsonArray([.. list.Select(i => JsonValue.Create(i))]));
        }
    }
}
