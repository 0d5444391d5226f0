using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tests.OpenFlow;

/// <summary>Matches that only other programs' flows have. Fabric still reads and prints them.</summary>
internal static class ForeignMatches
{
    public static Match NwTtl(this Match match, byte ttl) => match.With(OxmField.NwTtl, ttl);

    public static Match NdTll(this Match match, EthAddr address) => match.With(OxmField.NdTll, address.Value);

    public static Match ArpTha(this Match match, EthAddr address) => match.With(OxmField.ArpTha, address.Value);

    public static Match Metadata(this Match match, ulong value, ulong mask = ulong.MaxValue) => match.With(OxmField.Metadata, value, mask);

    public static Match CtLabel(this Match match, UInt128 value, UInt128? mask = null) => match.With(OxmField.CtLabel, value, mask ?? UInt128.MaxValue);
}
