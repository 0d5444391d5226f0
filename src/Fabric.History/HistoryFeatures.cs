namespace Fabric.History;

/// <summary>The features that contribute to <c>trace</c>, <c>why</c>, <c>diff</c>, <c>ports</c> and <c>verify</c>.</summary>
/// <remarks>The list does not depend on the agent's options, because a journal may come from any node.</remarks>
internal static class HistoryFeatures
{
    private static readonly object[] All =
    [
        new PolicyHistory(),
        new ServiceFlowOwner(),
        new EgressHistory(), new EgressTrace(),
        new RoutingHistory(), new BgpHistory(),
        new EncryptionHistory(),
        new OvsCniHistory(),
    ];

    public static IEnumerable<T> Of<T>() => All.OfType<T>();
}
