using Fabric.Messages;

namespace Fabric.Diagnosis.Causes;

/// <summary>The address stands for an IPv4 host, and nothing translates it.</summary>
internal sealed class MissingNat64() : Hypothesis(Symptom.Unanswered)
{
    private static readonly Cidr s_nat64 = Cidr.Parse("64:ff9b::/96");

    protected override Verdict? Test(Case c) => c.LeftAs is not null && !c.HasWorked && s_nat64.Contains(c.Leg!.Address)
        ? c.Failure.Infer($"{c.Leg.Address} lies in the NAT64 prefix {s_nat64}.",
            "DNS64 made up this address for an IPv4 host, and no NAT64 gateway translates it.")
        : null;
}
