using System.Globalization;
using System.Text.Json.Nodes;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>Lets one node's agent read other nodes' archived history, while it answers a user.</summary>
/// <remarks>Grants are the entries of a ConfigMap that no agent may write. The key is the node, and the value is the time at which the grant ends.</remarks>
public static class ReadGrant
{
    public const string ConfigMap = "fabric-history-readers";

    /// <summary>It also covers the difference between the clocks of the user and the server.</summary>
    public static TimeSpan Lifetime { get; } = TimeSpan.FromMinutes(5);

    public static TimeSpan RenewalInterval { get; } = TimeSpan.FromMinutes(1);

    /// <summary>The merge patch that adds or renews a grant.</summary>
    public static string Patch(string node, DateTimeOffset now) =>
        new JsonObject { ["data"] = new JsonObject { [node] = Rfc3339TimeConverter.Text(now + Lifetime) } }.ToJsonString();

    /// <returns>The earliest possible time if the node has no valid entry.</returns>
    public static DateTimeOffset EndOf(ConfigMapObject? grants, string node) =>
        DateTimeOffset.TryParse(grants?.Data?.GetValueOrDefault(node), CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var end)
            ? end
            : default;
}
