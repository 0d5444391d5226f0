namespace Fabric.Messages;

/// <summary>The running program's version and commit, as <c>0.1.0+0123456789ab</c>. Directory.Build.targets puts it in the runtime configuration.</summary>
public static class BuildVersion
{
    public static string Text => AppContext.GetData("Fabric.Version") as string ?? "unknown";
}
