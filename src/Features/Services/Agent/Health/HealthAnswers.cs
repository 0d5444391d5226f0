using System.Text.Json.Serialization;

namespace Fabric.Services.Agent;

/// <summary>The response to a load balancer's health check of a node.</summary>
/// <param name="LastUpdated">When Open vSwitch was last in sync.</param>
internal sealed record NodeHealth(DateTimeOffset LastUpdated, DateTimeOffset CurrentTime)
{
    /// <summary>False while the node is being deleted; null for a liveness check, which ignores that.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public bool? NodeEligible { get; init; }

    /// <summary>Whether the agent serves Services, also while the node is being deleted.</summary>
    public required bool Healthy { get; init; }

    /// <summary>By <c>IPv4</c> and <c>IPv6</c>, for the families of the node's pods.</summary>
    public required IReadOnlyDictionary<string, FamilyHealth> Status { get; init; }
}

internal sealed record FamilyHealth(DateTimeOffset LastUpdated, bool Healthy);

/// <summary>The response to a load balancer's health check of a Service's endpoints on a node.</summary>
/// <param name="LocalEndpoints">How many pods of the node are ready.</param>
internal sealed record LocalHealth(CheckedService Service, int LocalEndpoints, bool ServiceProxyHealthy);

internal sealed record CheckedService(string Namespace, string Name);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(NodeHealth))]
[JsonSerializable(typeof(LocalHealth))]
internal sealed partial class HealthJson : JsonSerializerContext;
