using Fabric.Messages;

namespace Fabric.Compatibility;

/// <summary>Serves the configurations of other plugins (docs/guides/migration.md). <c>CompatibilityAgentFeature</c> declares what runs in the agent.</summary>
public static class CompatibilityFeature
{
    public static IContribution[] ForJournals() => [new OvsCniHistory()];

    public static IContribution[] ForCommandLine() => [.. ForJournals(), new OtherPluginsCheck()];
}
