using Fabric.Actors;
using Fabric.CommandLine;
using Fabric.FlowRecords;
using Fabric.History;

namespace Fabric.Ui.State;

internal static class Faults
{
    /// <summary>Whether an exception is an expected error whose message is shown to the user, as in the CLI.</summary>
    public static bool IsUserFacing(Exception e) => e is CommandException or HistoryException or JournalException or IOException or TrafficFilterException;
}
