using Fabric.Actors;
using Fabric.Datapath;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Base;

/// <summary>Opens the node's journal. A damaged journal is moved aside and replaced by a new one.</summary>
public static class JournalFile
{
    /// <returns>The journal, and the event that reports a replacement if there was one.</returns>
    /// <exception cref="AgentException">The journal was written by a newer version, or can't be opened at all.</exception>
    public static (SqliteNodeJournal Journal, NodeEvent.JournalReplaced? Replaced) Open(
        string path, long incarnation, TimeProvider time, ILogger log)
    {
        if (SqliteLibrary.Current.Warning is { } warning)
            log.LogWarning("the SQLite library in use has a known bug: {Reason}", warning);
        // The incarnation grows with each start of the agent, so only the first start expects no file.
        var isMissing = incarnation > 1 && !File.Exists(path);
        try
        {
            return (Open(path, incarnation), isMissing ? new NodeEvent.JournalReplaced("the file was gone", "") : null);
        }
        catch (JournalException e) when (e.IsNewerFormat)
        {
            throw new AgentException(e.Message, e);
        }
        catch (JournalException e) when (!e.IsTransient && !e.IsDiskFault)
        {
            return Replace(path, e, time, log);
        }
        catch (JournalException e)
        {
            throw new AgentException(e.Message, e);
        }
    }

    /// <summary>Moves a damaged journal aside and starts a new one.</summary>
    public static (SqliteNodeJournal Journal, NodeEvent.JournalReplaced Replaced) Replace(
        string path, JournalException damage, TimeProvider time, ILogger log)
    {
        var backupPath = MoveAside(path, time);
        log.LogError("the journal is damaged, and a new one is built from Open vSwitch; the damaged one is kept as {Path}: {Reason}",
            backupPath, damage.Message);
        return (SqliteNodeJournal.Open(path), new NodeEvent.JournalReplaced(damage.Message, backupPath));
    }

    /// <returns>The path under which the file is kept.</returns>
    public static string MoveAside(string path, TimeProvider time)
    {
        var backupPath = $"{path}.damaged-{time.GetUtcNow():yyyyMMddTHHmmssfffZ}";
        foreach (var suffix in (string[])["", "-wal", "-shm"])
        {
            if (File.Exists(path + suffix))
                File.Move(path + suffix, backupPath + suffix);
        }
        return backupPath;
    }

    private static SqliteNodeJournal Open(string path, long incarnation) =>
        SqliteNodeJournal.OpenOrDeferWrites(path, () => StateDirectory.EnsureIncarnationSaved(Path.GetDirectoryName(path)!, incarnation));
}
