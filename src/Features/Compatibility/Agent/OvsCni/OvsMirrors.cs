using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Agent.CniSpec;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>A configuration of ovs-cni's mirror plugins. They are chained after a plugin of type <c>ovs</c>.</summary>
/// <param name="Database">As <see cref="OvsNetwork.Database"/>.</param>
/// <param name="IsConsumer">True if the port receives the mirrored packets; false if its own packets are mirrored.</param>
/// <param name="Roles">An entry that mirrors nothing is rejected later, because the error names the port, which is not known here.</param>
public sealed record OvsMirrors(string Database, string Bridge, bool IsConsumer, ImmutableArray<PortMirrorRole> Roles)
{
    public const string ProducerType = "ovs-mirror-producer";

    public const string ConsumerType = "ovs-mirror-consumer";

    /// <param name="json">The configuration, completed by <see cref="OvsFlatFile"/>.</param>
    internal static OvsMirrors Read(CniCommand command, string type, JsonElement json)
    {
        var isConsumer = type == ConsumerType;
        var database = OvsNetworkReader.ReadDatabase(command, json);
        if (ConfigurationReader.IsTeardown(command))
        {
            return new OvsMirrors(database, "", isConsumer, ConfigurationReader.ReadOrDefault<ImmutableArray<PortMirrorRole>>(
                command, () => [.. CniJson.Array(json, "mirrors").Select(item => ReadRole(item, isConsumer))], []));
        }
        if (CniJson.String(json, "bridge") is not { Length: > 0 } bridge)
            throw new CniJsonException("bridge", CniJson.Member(json, "bridge")?.GetRawText(), "the bridge of the pod's port");
        ImmutableArray<PortMirrorRole> roles = [.. CniJson.Array(json, "mirrors").Select(item => ReadRole(item, isConsumer))];
        return roles.IsEmpty || roles.DistinctBy(u => u.Name).Count() < roles.Length
            ? throw new CniJsonException("mirrors", CniJson.Member(json, "mirrors")?.GetRawText(), "a list of mirrors, each named once")
            : new OvsMirrors(database, bridge, isConsumer, roles);
    }

    private static PortMirrorRole ReadRole(JsonElement item, bool isConsumer)
    {
        if (item.ValueKind != JsonValueKind.Object || CniJson.String(item, "name", "mirrors.") is not { Length: > 0 } name)
            throw CniJson.Invalid("mirrors", item, "a list of {\"name\": …, \"ingress\": …, \"egress\": …}");
        return isConsumer
            ? new PortMirrorRole(name, Ingress: false, Egress: false, Output: true)
            : new PortMirrorRole(name, ReadFlag(item, "ingress"), ReadFlag(item, "egress"), Output: false);
    }

    private static bool ReadFlag(JsonElement item, string name) => CniJson.Member(item, name) is { } member
        && (member.ValueKind is JsonValueKind.True or JsonValueKind.False
            ? member.GetBoolean()
            : throw CniJson.Invalid("mirrors." + name, member, "true or false"));
}
