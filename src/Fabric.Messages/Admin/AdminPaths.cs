namespace Fabric.Messages;

/// <summary>
/// The routes of the agent's admin API (HTTP/1.1 over a Unix socket). GET reads state. POST changes it, and returns an <see cref="AdminOperationResult"/>.
/// </summary>
public static class AdminPaths
{
    public const string DefaultSocket = "/run/fabric/admin.sock";

    /// <summary>The prefix for GET requests that are proxied to another node: <c>/v1/nodes/NAME/ports</c> returns that node's <c>/v1/ports</c>.</summary>
    public const string Nodes = "/v1/nodes/";

    public const string Status = "/v1/status";
    public const string Members = "/v1/members";
    public const string Networks = "/v1/networks";

    /// <summary>The query takes <c>network</c>: a virtual network instead of the default one.</summary>
    public const string Mesh = "/v1/mesh";

    /// <summary>The query takes <c>of</c>, which filters the interfaces by name (<see cref="PortEntry.MatchesName"/>).</summary>
    public const string Ports = "/v1/ports";
    public const string Ips = "/v1/ips";
    public const string Flows = "/v1/flows";

    public const string Actors = "/v1/actors";

    /// <summary>Takes an <see cref="EventQuery"/>; answers one <see cref="EventEntry"/> per line (NDJSON).</summary>
    public const string Events = "/v1/events";

    /// <summary>The node's whole journal as <c>fabric journal export</c> writes it.</summary>
    public const string Journal = "/v1/journal";

    /// <summary>Compares the journal's desired state with Open vSwitch and the kernel.</summary>
    public const string Verification = "/v1/verification";

    /// <summary>All three operations take <c>node</c>; <see cref="RemoveNode"/> also takes <c>uid</c> and <c>force</c>.</summary>
    public const string DrainNode = "/v1/nodes/drain";
    public const string UndrainNode = "/v1/nodes/undrain";
    public const string RemoveNode = "/v1/nodes/remove";

    /// <summary>Has no parameters. Afterwards, no node can roll back to the previous release.</summary>
    public const string FinalizeUpgrade = "/v1/upgrade/finalize";

    /// <summary>The query takes <c>cidr</c> and <c>nodePrefixLength</c>.</summary>
    public const string AddCidr = "/v1/cidrs/add";

    /// <summary>
    /// The query takes <c>network</c> and <c>subnet</c>, and <c>gateway</c>, <c>exclude</c>, <c>vni</c>, <c>blockPrefixLength</c>, <c>routed</c>.
    /// </summary>
    public const string CreateNetwork = "/v1/networks/create";

    /// <summary>The query takes <c>network</c>.</summary>
    public const string DeleteNetwork = "/v1/networks/delete";

    /// <summary>The query takes <c>keep</c> and <c>maxSize</c>, which default to the agent's options.</summary>
    public const string CompactJournal = "/v1/journal/compact";
}
