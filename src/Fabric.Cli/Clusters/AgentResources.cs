using System.Text.Json.Nodes;
using Fabric.Kubernetes;

namespace Fabric.Cli;

/// <summary>The requests and the memory limit of the agent's container. A missing request is 0.</summary>
internal sealed record AgentResources(decimal Cpu, decimal MemoryBytes, decimal? MemoryLimitBytes)
{
    /// <summary>Applies a container's or the chart's <c>resources</c>.</summary>
    /// <exception cref="FormatException">A value is not a valid quantity.</exception>
    public AgentResources WithOverrides(JsonNode? resources) => new(
        ParseQuantity(resources?["requests"]?["cpu"]) ?? Cpu, ParseQuantity(resources?["requests"]?["memory"]) ?? MemoryBytes,
        ParseQuantity(resources?["limits"]?["memory"]) ?? MemoryLimitBytes);

    private static decimal? ParseQuantity(JsonNode? value) => value is null ? null
        : ResourceQuantity.Parse(value.ToString()) ?? throw new FormatException($"'{value}' in the agent's resources is not a quantity such as 100m or 250Mi");
}
