namespace Fabric.Remoting;

/// <summary>Records the most recently founded Akka cluster. If several clusters exist, all agents move to the one with the highest epoch.</summary>
/// <param name="Epoch">Incremented each time a cluster is founded; 0 before the first.</param>
/// <param name="Node">The founder's node.</param>
internal sealed record FoundingRecord(long Epoch, string Node)
{
    public const string LeaseName = RemotingJson.Prefix + "founding";
}
