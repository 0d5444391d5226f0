using Fabric.Actors;
using Fabric.CommandLine;
using Fabric.FlowRecords;
using Fabric.History;

namespace Fabric.Ui.State;

internal static class Faults
{
    /// <summary>Whether an exception's message is an answer for the user, as the commands print it.</summary>
    public static bool IsForUser(Exception e) => e is CommandException or HistoryException or JournalException or IOException or TrafficFilterException;
}
