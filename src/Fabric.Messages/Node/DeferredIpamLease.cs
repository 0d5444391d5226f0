using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>Addresses from an IPAM plugin that needs the interface first, as DHCP does.</summary>
public sealed record DeferredIpamLease(
    ImmutableArray<AddressPrefix> Addresses, ImmutableArray<PodRoute> Routes, [property: JsonPropertyName("answer")] DelegatedIpamResult IpamResult);
