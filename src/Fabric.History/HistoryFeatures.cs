using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>The features that are not projects of their own.</summary>
public static class HistoryFeatures
{
    public static IContribution[] ForJournals() =>
    [
        new PolicyEvents(), PolicyState.Empty, new PolicyHistory(),
        new EgressEvents(), EgressState.Empty, new EgressHistory(), new EgressTrace(),
        new ServiceEvents(), ServiceState.Empty, new ServiceFlowOwner(),
        new BgpEvents(), BgpState.Empty, new BgpHistory(),
        new OvsCniHistory(),
    ];
}
