namespace Fabric.Messages;

/// <summary>Identifies the event that caused another one.</summary>
public sealed record Causation(PersistenceId Stream, long SequenceNr)
{
    public override string ToString() => $"{Stream}#{SequenceNr}";
}

/// <summary>The Kubernetes object that caused an event, at the version that was read.</summary>
public sealed record ObjectRef(string Kind, string Namespace, string Name, string Uid, string ResourceVersion)
{
    public override string ToString() => Namespace.Length > 0 ? $"{Kind} {Namespace}/{Name}" : $"{Kind} {Name}";
}
