using System.Collections.Immutable;

namespace Fabric.Agent.Base;

/// <summary>Reads the records that Open vSwitch keeps with one kind of pod port. A lost journal is rebuilt from those of all registered readers.</summary>
public delegate Task<ImmutableArray<string>> PortRecordReader(CancellationToken cancellationToken);
