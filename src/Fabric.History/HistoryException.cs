namespace Fabric.History;

/// <summary>Thrown when a history query can't be answered. The message gives the reason.</summary>
public sealed class HistoryException : Exception
{
    public HistoryException(string message) : base(message)
    {
    }

    public HistoryException(string message, Exception cause) : base(message, cause)
    {
    }

    /// <summary>Whether Open vSwitch did not respond, so that a retry may succeed.</summary>
    public bool IsOvsUnavailable { get; init; }
}
