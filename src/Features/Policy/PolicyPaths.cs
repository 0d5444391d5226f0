namespace Fabric.Policy;

/// <summary>The routes of policies on the admin socket.</summary>
public static class PolicyPaths
{
    /// <summary>Takes <c>at</c>: a past moment, as <c>--at</c> of the command does.</summary>
    public const string Policies = "/v1/policies";

    /// <summary>
    /// For other agents: takes <c>set</c> once for each set, as NAME or NAME@DIGEST, and <c>for=all</c>; answers <see cref="PolicyPeersLine"/>s (NDJSON)
    /// without end.
    /// </summary>
    public const string PolicyPeers = "/v1/policy-peers";

    /// <summary>
    /// Takes <c>of</c> once for each selector whose pods' connections are wanted (<c>pods app=db in namespace shop</c>; none: all pods), and
    /// <c>most</c>.
    /// </summary>
    public const string Connections = "/v1/connections";

    /// <summary>
    /// By POST, though it changes nothing: it takes policies as its body, as JSON, <c>delete</c> once for each policy that would be deleted, and
    /// <c>namespace</c> for those that name none; and answers a <see cref="PolicyTestAnswer"/>.
    /// </summary>
    public const string TestPolicies = "/v1/policies/test";
}
