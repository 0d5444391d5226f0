using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Probes this node's links itself, and asks other agents to probe theirs.</summary>
internal sealed class LanProber(NodeName self, LinkProbe local, RemoteAgents agents) : ILanProber
{
    public NodeName Self => self;

    public async Task<ImmutableArray<ForeignAddress>> ProbeAsync(
        NodeName node, string link, ImmutableArray<IpAddress> addresses, CancellationToken cancellationToken)
    {
        if (node == self)
            return await Task.Run(() => local.RunAsync(link, addresses, cancellationToken), cancellationToken);
        var query = $"{VirtualIpPaths.AddressProbe}?interface={Uri.EscapeDataString(link)}&addresses={string.Join(',', addresses)}";
        try
        {
            return JsonSerializer.Deserialize(await agents.GetAsync(node, query, cancellationToken), ProbeJson.Default.ImmutableArrayForeignAddress);
        }
        catch (JsonException e)
        {
            throw new IOException($"the answer of node {node} can't be read: {e.Message}", e);
        }
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(ImmutableArray<ForeignAddress>))]
internal sealed partial class ProbeJson : JsonSerializerContext;
