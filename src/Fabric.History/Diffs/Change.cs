using Fabric.Messages;

namespace Fabric.History;

/// <summary>One change in the output of <c>fabric diff</c>, and the events that explain it.</summary>
public sealed record Change(ChangeEntry Entry, CauseSelector? Events)
{
    public const string Added = "added";
    public const string Removed = "removed";
    public const string Changed = "changed";

    /// <summary>Compares the state items of two moments.</summary>
    public static IEnumerable<Change> Diff(IEnumerable<StateItem> before, IEnumerable<StateItem> after)
    {
        var old = before.ToDictionary(t => (t.Kind, t.Key));
        foreach (var item in after)
        {
            if (!old.Remove((item.Kind, item.Key), out var previous))
                yield return new Change(new ChangeEntry(Added, item.Kind, item.Name, item.ToString()), item.Events);
            else if (previous.DescribeChanges(item) is { } changes)
                yield return new Change(new ChangeEntry(Changed, item.Kind, item.Name, changes), item.Events);
        }
        foreach (var removed in old.Values)
            yield return new Change(new ChangeEntry(Removed, removed.Kind, removed.Name, removed.ToString()), removed.Events);
    }
}
