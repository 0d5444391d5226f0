using Fabric.Agent.Options;

namespace Fabric.Policy.Agent;

/// <param name="IsEnabled">Whether the cluster's policies are enforced for this node's pods. Without the Kubernetes API there are none.</param>
/// <param name="NamespaceBudget">The entries that the policies of one namespace may take on this node.</param>
public sealed record PolicyOptions(bool IsEnabled, LoggedDrops LoggedDrops, int NamespaceBudget)
{
    public static OptionSpec[] Specs =>
    [
        new("network-policy", "on|off", "Enforce the cluster's network policies of all kinds.", "on"),
        new("log-drops", "annotated|all|off",
            "Log the packets that policies drop: where the annotation fabric.cni.dev/log-drops is set, all, or none.", "annotated"),
        new("policy-budget", "N", "The entries, roughly flows, that one namespace's policies may take on a node. Policies beyond it fail closed.", "50000"),
    ];

    /// <summary>Whether the agent gets a copy of every dropped packet, logged or not. A feature that records them sets it.</summary>
    public bool CopiesAllDrops { get; init; }

    internal DropCopies DropCopies => CopiesAllDrops ? DropCopies.All : LoggedDrops != LoggedDrops.Off ? DropCopies.Logged : DropCopies.None;

    internal static PolicyOptions Read(OptionValues values) =>
        new(values.IsOn("network-policy"), Enum.Parse<LoggedDrops>(values.OneOf("log-drops", "annotated", "all", "off"), ignoreCase: true),
            values.Number("policy-budget", 1_000, 100_000_000));
}

/// <summary>Which of the packets that policies drop are logged.</summary>
public enum LoggedDrops
{
    /// <summary>Packets of isolated pods in an annotated Namespace, and packets that an annotated policy denies.</summary>
    Annotated,

    All,

    Off,
}

public static class PolicyOptionsAccess
{
    extension(NodeOptions options)
    {
        public PolicyOptions Policy => options.Get<PolicyOptions>();
    }
}
