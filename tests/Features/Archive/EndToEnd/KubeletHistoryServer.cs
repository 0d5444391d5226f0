namespace Fabric.EndToEnd;

internal static class KubeletHistoryServer
{
    /// <summary>Adds the server as its guide says, with a volume on the first node.</summary>
    public static void Add(GuideLab lab)
    {
        var manual = lab.Manual;
        lab.PrepareHistoryServer();
        manual.Run("guides/history-server.md", "Add the server");
    }
}
