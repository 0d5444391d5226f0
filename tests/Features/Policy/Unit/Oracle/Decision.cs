using System.Collections.Immutable;
using System.Text.Json.Nodes;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>What the policies of one end say of a connection.</summary>
/// <param name="IsAllowed">Null: the API leaves it open, because policies of equal priority disagree.</param>
/// <param name="Tier">Who has decided: Admin, NetworkPolicy, Baseline, or Default if nobody has.</param>
/// <param name="Because">The rule, in words.</param>
/// <param name="Read">The parts of the policies that it follows from.</param>
internal sealed record Decision(bool? IsAllowed, string Tier, string Because, ImmutableArray<JsonNode> Read)
{
    public static Decision NoPod { get; } = new(true, "Default", "there is no pod at this end", []);

    public static Decision OwnNode { get; } = new(true, "Default", "it comes from the pod's own node", []);

    public static Decision Unforbidden { get; } = new(true, "Default", "nothing forbids it", []);

    /// <summary>The next tier is to decide.</summary>
    public bool IsPass { get; init; }

    public override string ToString() => $"{IsAllowed switch { true => "allowed", false => "denied", null => "open" }} by {Tier}: {Because}";
}

/// <summary>The decisions of both ends. A connection needs the consent of both.</summary>
internal sealed record Verdict(Decision Egress, Decision Ingress)
{
    public bool? IsAllowed => (Egress.IsAllowed, Ingress.IsAllowed) switch
    {
        (false, _) or (_, false) => false,
        (true, true) => true,
        _ => null,
    };

    public override string ToString() => $"egress {Egress}; ingress {Ingress}";
}
