namespace Fabric.Simulation;

/// <summary>
/// Addresses of Services on machines that are cut off, paused, killed and drained. <see cref="AnswerLedger"/> looks on; once all is healed, exactly the
/// machine answers for each address where the cluster has it.
/// </summary>
internal sealed class AddressScenario
{
    private static readonly TimeSpan HealsWithin = TimeSpan.FromMinutes(3);

    private readonly SimulationRun _run;
    private readonly SimulatedKubernetes _kubernetes;
    private readonly SimulatedCluster _cluster;
    private readonly ClusterOperator _operator;
    private readonly (double Weight, Action Happen)[] _kinds;

    public AddressScenario(SimulationRun run)
    {
        _run = run;
        _kubernetes = new SimulatedKubernetes(run);
        var size = run.Random.Between(3, 6);
        _cluster = new SimulatedCluster(run, size, 0, ClusterShape.Draw(run, size) with { RemovalAfter = null }, _kubernetes);
        _operator = new ClusterOperator(run, _cluster);
        _kinds =
        [
            (run.Rate("machine cut off from the others", 3), () => Unplug(Any(), Pause(60))),
            (run.Rate("machine cut off from the store", 3), () => Partition(Any(), Pause(90))),
            (run.Rate("machine cut off from both", 3), () => CutOff(Any(), Pause(60))),
            (run.Rate("agent paused", 3), () => Any().PauseAgent(Pause(90))),
            (run.Rate("agent killed", 3), () => Any().CrashAgent(Pause(60))),
            (run.Rate("power off", 3), () => PowerOff(Any(), Pause(60))),
            (run.Rate("power cut", 1), () => Any().Reboot(0, reusesInodes: false)),
            (run.Rate("switch away", 2), () => StopSwitch(Any(), Pause(20))),
            (run.Rate("node drained", 2), () => Drain(Any(), Pause(40))),
            (run.Rate("store outage", 2), () => StopStore(Pause(60))),
            (run.Rate("watches broken", 1), () => _cluster.Store.BreakWatches(_ => true, "the store restarts")),
            (run.Rate("Service changes", 2), () => _kubernetes.ChangeService(_run.Random)),
            (0.1, () => _run.Loop.Note("nothing happens")),
        ];
    }

    public void Play()
    {
        _kubernetes.PutPool();
        _kubernetes.PutServices();
        new AgentContacts(_run, _cluster).Begin();
        _cluster.Answers.Begin();
        Await(() => _kubernetes.WhyNotServed() ?? _cluster.Answers.WhyNotAnswered(), "all addresses are answered for");
        for (var left = _run.Random.Between(1, 8); left > 0; left--)
        {
            Next();
            _run.Loop.RunFor(_run.Random.UpTo(TimeSpan.FromSeconds(_run.Random.Pick([1, 5, 30]))));
        }
        _run.Loop.RunFor(_run.Random.UpTo(TimeSpan.FromSeconds(60)));
        Heal();
        var undrained = _operator.SettleAsync().ToArray();
        _run.Check(_run.Loop.RunUntil(() => Array.TrueForAll(undrained, t => t.IsCompleted), HealsWithin), "an operator who asks again is heard");
        Await(() => _kubernetes.WhyNotServed() ?? _cluster.Answers.WhyNotAnswered(), "all addresses are answered for where the cluster has them");
    }

    private void Await(Func<string?> whyNot, string promise)
    {
        string? reason = null;
        for (var end = _run.Loop.Now + HealsWithin; (reason = whyNot()) is not null && _run.Loop.Now < end;)
            _run.Loop.RunFor(TimeSpan.FromSeconds(1));
        _run.Check(reason is null, $"{promise} within {HealsWithin}, but {reason}");
    }

    private void Next()
    {
        var at = _run.Random.NextDouble() * _kinds.Sum(k => k.Weight);
        foreach (var (weight, happen) in _kinds)
        {
            if ((at -= weight) < 0)
            {
                happen();
                return;
            }
        }
    }

    private void Heal()
    {
        _run.Loop.Note("healed");
        if (_cluster.Store.IsDown)
            _cluster.Store.IsDown = false;
        foreach (var machine in _cluster.Machines)
        {
            Connect(machine);
            machine.Agent.Process.Resume();
            if (!machine.Switch.IsRunning)
                machine.Switch.Start();
            if (machine.StaysDown)
                machine.PowerOn();
        }
    }

    private SimulatedMachine Any() => _run.Random.Pick([.. _cluster.Machines]);

    private TimeSpan Pause(int mostSeconds) => _run.Random.UpTo(TimeSpan.FromSeconds(mostSeconds));

    private void Unplug(SimulatedMachine machine, TimeSpan time)
    {
        _run.Loop.Note($"{machine.Spec.Name} is cut off from the others");
        _cluster.Network.Unplug(machine);
        After(time, () => Connect(machine));
    }

    private void Partition(SimulatedMachine machine, TimeSpan time)
    {
        _cluster.Store.Partition(machine.Spec.Name);
        After(time, () => Connect(machine));
    }

    private void CutOff(SimulatedMachine machine, TimeSpan time)
    {
        Unplug(machine, time);
        _run.Loop.RunFor(_run.Random.Chance(0.5) ? TimeSpan.Zero : Pause(10));
        _cluster.Store.Partition(machine.Spec.Name);
    }

    private void Connect(SimulatedMachine machine)
    {
        _run.Loop.Note($"{machine.Spec.Name} is connected");
        _cluster.Network.PlugIn(machine);
        _cluster.Store.Reconnect(machine.Spec.Name);
    }

    private void PowerOff(SimulatedMachine machine, TimeSpan time)
    {
        machine.PowerOff();
        After(time, () =>
        {
            if (machine.StaysDown)
                machine.PowerOn();
        });
    }

    private void StopSwitch(SimulatedMachine machine, TimeSpan time)
    {
        if (!machine.Switch.IsRunning)
            return;
        machine.Switch.Stop();
        After(time, () =>
        {
            if (!machine.Switch.IsRunning)
                machine.Switch.Start();
        });
    }

    private void Drain(SimulatedMachine machine, TimeSpan time)
    {
        _cluster.Answers.Drained.Add(machine.Spec.Name);
        _operator.Drain(machine, true);
        After(time, () => _operator.Drain(machine, false));
    }

    private void StopStore(TimeSpan time)
    {
        if (_cluster.Store.IsDown)
            return;
        _cluster.Store.IsDown = true;
        After(time, () =>
        {
            if (_cluster.Store.IsDown)
                _cluster.Store.IsDown = false;
        });
    }

    private void After(TimeSpan time, Action then) => _ = _run.Loop.Run(async () =>
    {
        await Task.Delay(time, _run.Loop.Time);
        then();
    });
}
