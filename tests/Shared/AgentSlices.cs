using Fabric.Datapath.Reconcile;

namespace Fabric.TestSetup;

/// <summary>Unjournalled slices that outlive an agent under test.</summary>
internal sealed class AgentSlices : IUnjournalledSlices
{
    public Dictionary<string, byte[]> Stored { get; } = [];

    public byte[]? Read(string name) => Stored.GetValueOrDefault(name);

    public void Write(string name, byte[] json) => Stored[name] = json;

    public void Delete(string name) => Stored.Remove(name);
}
