using System.Globalization;

namespace Fabric.Messages;

/// <summary>An event that may merge the changes of several Kubernetes objects.</summary>
public interface IBatchEvent : IEvent
{
    /// <summary>The part of the event that concerns one item, with only the objects behind that part as its reason. It is for display.</summary>
    /// <param name="subject">A pod as <c>namespace/name</c>, a flow's owner, or another item as <c>fabric diff</c> names it.</param>
    IEvent Narrow(string subject);
}

/// <summary>The reason of an <see cref="IBatchEvent"/> as one line.</summary>
public static class BatchReason
{
    private const int MaxListed = 5;

    /// <param name="reasons">Each object's change, as a sentence.</param>
    public static string Of(IReadOnlyCollection<string> reasons) => string.Join("; ", reasons.Take(MaxListed))
        + (reasons.Count > MaxListed ? string.Create(CultureInfo.InvariantCulture, $"; and {reasons.Count - MaxListed} more") : "");
}
