using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Node.Agent;

/// <summary>Loads on a second processor what the start needs next. Most of a start is the runtime loading types, one after the other.</summary>
internal static class Preloading
{
    public static void Begin() => new Thread(Load) { IsBackground = true, Name = "preloading" }.Start();

    private static void Load()
    {
        _ = NodeEvents.Catalog;
        EntityHost.Preload();
        _ = ClusterEvents.Catalog;
    }
}
