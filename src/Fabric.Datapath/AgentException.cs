namespace Fabric.Datapath;

/// <summary>The agent can't start, or must stop. The message is shown to the operator unchanged, and says what to do.</summary>
public sealed class AgentException(string message, Exception? inner = null) : Exception(message, inner);
