using Fabric.Messages;

namespace Fabric.Services;

/// <summary>What decides about a node's connections to Services, apart from the Services and <see cref="ServiceScope"/>.</summary>
/// <param name="KeepsClients">Whether endpoints see their real clients: the bridge translates all connections of its pods, and relays external clients.</param>
/// <param name="Zone">The node's zone, for topology hints; null if it has none.</param>
public sealed record ProxyProfile(bool KeepsClients, [property: Redact(Sensitive.Name)] string? Zone = null);
