namespace Fabric.Cni;

/// <summary>How a send or receive on the agent's connection ended.</summary>
internal enum AgentOutcome
{
    Done,

    /// <summary>The agent closed the connection.</summary>
    Closed,

    /// <summary>The deadline has passed.</summary>
    TimedOut,

    /// <summary>A frame of another protocol version arrived; the header says which.</summary>
    VersionMismatch,

    /// <summary>The received data is not a valid frame.</summary>
    InvalidFrame,
}
