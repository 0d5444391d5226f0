using System.Runtime.CompilerServices;
using Fabric.Node.Agent;

namespace Fabric.TestSetup;

file static class AgentFeatureSetup
{
    [ModuleInitializer]
    internal static void Install() => AgentFeatures.Install();
}
