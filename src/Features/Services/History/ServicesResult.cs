using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary><c>/v1/services</c>: the Services that this node serves, and their endpoints.</summary>
/// <param name="Scope">The clients that its flows serve; <c>off</c>: kube-proxy serves all of them, and <paramref name="Frontends"/> is empty.</param>
/// <param name="Frontends">One for each port of a Service and each family of its addresses.</param>
/// <param name="Faults">The current problems that keep parts of Services from being served; empty for a past moment.</param>
/// <param name="Conditions">Why the result may be behind the cluster's Services, one sentence each; empty for a past moment.</param>
public sealed record ServicesResult(
    DateTimeOffset At,
    NodeName Node,
    ServiceScope Scope,
    ImmutableArray<FrontendEntry> Frontends,
    ImmutableArray<ServiceFaultEntry> Faults,
    ImmutableArray<string> Conditions,
    AsOfInfo? AsOf = null) : IPointInTimeResult;

/// <summary>A port of a Service, as <see cref="ServiceFrontend"/> describes it.</summary>
/// <param name="Port">The port on the Service's addresses: <c>tcp/80</c>.</param>
/// <param name="AffinitySeconds">Null: a client may get another endpoint each time.</param>
public sealed record FrontendEntry(
    uint Id,
    string Namespace,
    string Name,
    string PortName,
    PortRange Port,
    ImmutableArray<FrontendAddressEntry> Addresses,
    int? NodePort,
    int? AffinitySeconds,
    TrafficPolicy InternalTrafficPolicy,
    TrafficPolicy ExternalTrafficPolicy,
    ImmutableArray<Cidr>? SourceRanges,
    int? HealthCheckNodePort,
    ImmutableArray<EndpointEntry> Endpoints)
{
    /// <inheritdoc cref="ServiceFrontend.HasOnlyRemoteEndpoints"/>
    public bool HasOnlyRemoteEndpoints { get; init; }
}

public sealed record FrontendAddressEntry(IpAddress Address, ServiceAddressKind Kind);

/// <param name="Cluster">Whether connections under the traffic policy <c>cluster</c> may use it.</param>
/// <param name="Local">Whether it is on this node.</param>
/// <param name="Terminating">It is terminating, and is used because no other endpoint is ready.</param>
public sealed record EndpointEntry(IpAddress Address, int Port, bool Cluster, bool Local, bool Terminating);

/// <param name="Service"><c>namespace/name</c>.</param>
/// <param name="Message">Which field, what is wrong with it, and what to do.</param>
public sealed record ServiceFaultEntry(string Service, string Message);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(ServicesResult))]
public sealed partial class ServiceResultJson : JsonSerializerContext;
