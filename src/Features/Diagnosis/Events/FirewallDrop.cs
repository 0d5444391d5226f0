using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A packet that a rule of nftables or iptables dropped or rejected, as the kernel's trace showed it.</summary>
/// <param name="Pod">An address of the pod that has the rule; null for the node's own network.</param>
/// <param name="Client">The packet's other address, as the namespace received it.</param>
/// <param name="Port">0 if all packets of the server's address were traced.</param>
public sealed record FirewallDrop(DateTimeOffset At, IpAddress? Pod, IpAddress Client, IpAddress Server, ushort Port, bool IsReply, FirewallRuleRef Rule);

/// <param name="Handle">0 for the chain's policy.</param>
/// <param name="Text">The rule as nft prints it; null in a pod.</param>
public sealed record FirewallRuleRef([property: Redact(Sensitive.Identifier)] string Family, [property: Redact(Sensitive.Name)] string Table,
    [property: Redact(Sensitive.Name)] string Chain, long Handle = 0, string? Text = null);
