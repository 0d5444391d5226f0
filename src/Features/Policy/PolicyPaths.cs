namespace Fabric.Policy;

/// <summary>The policy routes on the admin socket.</summary>
public static class PolicyPaths
{
    /// <summary>Takes <c>at</c>: a past moment, as <c>--at</c> of the command does.</summary>
    public const string Policies = "/v1/policies";

    /// <summary>
    /// For other agents. Takes <c>set</c> once for each set of peer addresses, as NAME or NAME@DIGEST, and <c>for=all</c> if only the leader may respond.
    /// The digest identifies the members that the caller already has. Streams <see cref="PolicyPeersLine"/>s (NDJSON).
    /// </summary>
    public const string PolicyPeers = "/v1/policy-peers";

    /// <summary>
    /// Takes <c>of</c> once for each selector whose pods' connections are wanted (<c>pods app=db in namespace shop</c>; none: all pods), and
    /// <c>most</c>, the maximum number of connections.
    /// </summary>
    public const string Connections = "/v1/connections";
}
