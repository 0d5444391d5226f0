namespace Fabric.Diagnosis;

/// <summary>What was observed of a failure. It selects the hypotheses that could explain it.</summary>
[Flags]
internal enum Symptom
{
    /// <summary>The rules or the Service say all that there is to say.</summary>
    None = 0,
    Refused = 1 << 0,
    Unanswered = 1 << 1,

    /// <summary>An ICMP error came back.</summary>
    Rejected = 1 << 2,

    /// <summary>The packets don't get from one node to another.</summary>
    PathLost = 1 << 3,
    LargeLost = 1 << 4,
    Reset = 1 << 5,
    Closed = 1 << 6,
    NoReply = 1 << 7,
    Stalled = 1 << 8,

    /// <summary>The attempts never left the client's network namespace.</summary>
    Unsent = 1 << 9,
    NoSourcePort = 1 << 10,

    /// <summary>The Service or the workload has no pod that could answer.</summary>
    NoTarget = 1 << 11,

    /// <summary>The Service has ready endpoints, and the attempts reached none.</summary>
    Untranslated = 1 << 12,
    LookupError = 1 << 13,

    /// <summary>Nothing is known to fail, and the client has no recent attempt.</summary>
    Idle = 1 << 14,

    /// <summary>Nothing is known to fail, and the client has recent connections.</summary>
    Working = 1 << 15,

    Lost = Unanswered | Rejected | PathLost | Stalled,
    Broken = Reset | Closed | NoReply | Stalled,
    NoFailure = Idle | Working,
}
