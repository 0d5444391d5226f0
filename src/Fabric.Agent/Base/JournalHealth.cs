using Fabric.Actors;

namespace Fabric.Agent.Base;

/// <summary>Whether the node's journal can be written and its file is undamaged, as far as is known.</summary>
/// <remarks>Lives on the event loop.</remarks>
public sealed class JournalHealth
{
    /// <summary>Why the last write of the journal failed; null if it succeeded.</summary>
    public string? Fault { get; private set; }

    /// <summary>The first damage found in the journal's file; null if none was found.</summary>
    public JournalException? Damage { get; private set; }

    /// <summary>Whether the journal may lack pods that are running, because the agent has not imported them yet.</summary>
    public bool MayLackPods { get; set; }

    /// <summary>Raised at the first failed write after a successful one.</summary>
    public event Action<string>? Failed;

    /// <summary>Raised at the first successful write after a failed one.</summary>
    public event Action? Recovered;

    public void WriteFailed(string reason)
    {
        var isFirstFailure = Fault is null;
        Fault = reason;
        if (isFirstFailure)
            Failed?.Invoke(reason);
    }

    public void WriteSucceeded()
    {
        if (Fault is null)
            return;
        Fault = null;
        Recovered?.Invoke();
    }

    public void RecordDamage(JournalException damage) => Damage ??= damage;
}
