using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Builds the API response with a journal's size and retained range.</summary>
public static class JournalResults
{
    public static JournalRangeInfo Of(string path, JournalExtent extent) =>
        new(path, extent.SizeBytes, extent.FirstOrdering, extent.FirstTime, extent.LastOrdering, extent.LastTime, extent.DroppedThrough, null);

    public static JournalRangeInfo Of(string path, JournalException failure) =>
        new(path, 0, 0, null, 0, null, 0, failure.Message);
}
