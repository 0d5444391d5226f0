using Fabric.Encryption;
using Fabric.History;
using Fabric.Messages;
using Fabric.Routing;

namespace Fabric.Cli;

/// <summary>The features of the command line and the web UI.</summary>
public static class CliFeatures
{
    public static void Install() => InstalledFeatures.Install(
        HistoryFeatures.ForJournals(), [new BgpCheck()],
        RoutingFeature.ForCommandLine(),
        EncryptionFeature.ForCommandLine());
}
